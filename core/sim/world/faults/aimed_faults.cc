#include "core/sim/world/faults/aimed_faults.h"

#include <algorithm>

#include "core/replication/raft/control_batches.h"

namespace ottla::sim {
namespace {

// One in so many of its messages triggers a fault; more for those that are frequent.
uint32_t messages_per_fault(Fault aim) {
  switch (aim) {
    case Fault::at_isr_request: return 1;
    case Fault::at_isr_commit: return 2;
    case Fault::at_quorum_election: return 6;
    case Fault::at_marker: return 30;
    default: return 3;
  }
}

const AlterPartition* alter_partition_in(const PeerMessage& message) {
  const auto* request = std::get_if<ControllerRequest>(&message.what);
  return request == nullptr ? nullptr : std::get_if<AlterPartition>(&request->what);
}

// A replica that the request adds to an ISR; kNoBroker if there is none.
BrokerId joining_replica(const AlterPartition& request) {
  for (const AlterPartition::Partition& partition : request.partitions) {
    for (const AlterPartition::Replica& member : partition.isr) {
      if (member.epoch != -1) return member.id;
    }
  }
  return kNoBroker;
}

// Many requests only report that a new partition is on the disks.
bool changes_isr(const AlterPartition& request) {
  return joining_replica(request) != kNoBroker ||
         !std::ranges::all_of(request.partitions, &AlterPartition::Partition::on_disk);
}

}  // namespace

// An aim gets only a few faults. With more, the cluster would seldom be well enough to reach the later steps.
AimedFaults::AimedFaults(const FaultPlan& plan, World& world, FaultCounts& counts, Prng prng, Crash crash)
    : world_(world), counts_(counts), prng_(prng), crash_(std::move(crash)) {
  for (const Fault aim : plan.faults(FaultInfo::Timing::aimed)) left_[aim] = 1 + prng_.below(3);
  left_[Fault::at_isr_request] *= 2;  // a failover is followed by many of them
}

bool AimedFaults::on_arrival(BrokerId from, BrokerId to, const PeerMessage& message) {
  if (is_stopped_) return false;
  const std::optional<Fault> aim = aim_of(from, to, message);
  if (!aim.has_value()) return false;
  if (aim == Fault::at_partition_election && to == lagging_) {
    lagging_ = kNoBroker;
    return schedule(Fault::double_failover, Moment::before_delivery, {Kind::isolate, to, from}, from, to);
  }
  if (left_[*aim] == 0 || !prng_.chance(1, messages_per_fault(*aim))) return false;
  --left_[*aim];
  const auto moment = static_cast<Moment>(prng_.below(4));
  return schedule(*aim, moment, draw_fault(from, to, message), from, to);
}

void AimedFaults::fail_over_twice(const PartitionImage& partition) {
  const BrokerId leader = partition.leader;
  const BrokerId follower =
      *std::ranges::find_if(partition.replicas(), [&](BrokerId replica) { return replica != leader; });
  const Duration lag = Duration::from_ms(prng_.between(10, 100));
  world_.links().delay(leader, follower, lag + Duration::from_us(1));
  world_.clock().after(lag, [this, leader, follower] {
    if (is_stopped_) return;
    world_.links().drop(leader, follower);
    crash_(leader, Fault::kill);
    lagging_ = follower;
  });
}

void AimedFaults::fail_over_unseen(const PartitionImage& partition) {
  SimMachine& leader = world_.machine_of(partition.leader);
  const BrokerId controller = leader.running() ? leader.broker().quorum().leader : kNoBroker;
  const auto follower = std::ranges::find_if(
      partition.replicas(), [&](BrokerId replica) { return replica != partition.leader && replica != controller; });
  if (controller != kNoBroker && controller != partition.leader && follower != partition.replicas().end()) {
    ++counts_[Fault::unseen_failover];
    world_.links().delay(controller, *follower, Duration::from_ms(prng_.between(500, 3'000)));
  }
  crash_(partition.leader, Fault::kill);
}

// --- Triggers

std::optional<Fault> AimedFaults::aim_of(BrokerId from, BrokerId to, const PeerMessage& message) {
  if (const AlterPartition* request = alter_partition_in(message)) {
    if (!changes_isr(*request)) return std::nullopt;
    isr_requests_[from] = message.correlation_id;
    return Fault::at_isr_request;
  }
  if (const auto* response = std::get_if<ControllerResponse>(&message.what)) {
    const bool is_result = std::holds_alternative<AlterPartitionResult>(response->what);
    if (is_result && isr_requests_[to] == message.correlation_id) return Fault::at_isr_commit;
  } else if (const auto* replication = std::get_if<ReplicationMessage>(&message.what)) {
    const auto* subscription = std::get_if<ReplicationRequest>(replication);
    if (subscription != nullptr && begins_leader_epoch(*subscription)) return Fault::at_partition_election;
  } else if (const auto* quorum = std::get_if<QuorumMessage>(&message.what)) {
    const auto* candidacy = std::get_if<VoteRequest>(quorum);
    const auto* vote = std::get_if<VoteResponse>(quorum);
    const auto* append = std::get_if<AppendEntriesRequest>(quorum);
    if (candidacy != nullptr && !candidacy->pre_vote) return Fault::at_quorum_election;
    if (vote != nullptr && !vote->pre_vote && vote->granted) return Fault::at_quorum_election;
    if (std::holds_alternative<BeginQuorumEpoch>(*quorum)) return Fault::at_quorum_election;
    if (append != nullptr && changes_voters(*append)) return Fault::at_voter_change;
  } else if (std::holds_alternative<WriteMarkersRequest>(message.what)) {
    return Fault::at_marker;
  }
  return std::nullopt;
}

// A partition's first epoch begins without an election.
bool AimedFaults::begins_leader_epoch(const ReplicationRequest& request) {
  bool begins = false;
  for (const ReplicationRequest::Partition& partition : request.partitions) {
    LeaderEpoch& newest = leader_epochs_.try_emplace({partition.stream.topic, partition.stream.index}, 0).first->second;
    begins |= partition.leader_epoch > newest;
    newest = std::max(newest, partition.leader_epoch);
  }
  return begins;
}

bool AimedFaults::changes_voters(const AppendEntriesRequest& request) {
  for (BytesView rest = request.batches; !rest.empty();) {
    const BatchView batch = BatchView::first_of(rest).value();
    rest = rest.from(batch.size());
    if (!batch.attributes().control() || batch.base_offset() < request.high_watermark) continue;
    if (voters_in(batch, scratch_).value().has_value()) return true;
  }
  return false;
}

// --- Faults

// The victim may be a third node, such as the voter that decides an election or the follower that joins the ISR.
AimedFaults::Hit AimedFaults::draw_fault(BrokerId from, BrokerId to, const PeerMessage& message) {
  Hit fault{.kind = static_cast<Kind>(prng_.below(8)), .victim = from, .peer = to};
  if (prng_.chance(1, 2)) std::swap(fault.victim, fault.peer);
  if (prng_.chance(1, 3)) fault.victim = other_than(fault.peer);
  const AlterPartition* request = alter_partition_in(message);
  const BrokerId joining = request == nullptr ? kNoBroker : joining_replica(*request);
  return joining != kNoBroker && prng_.chance(2, 3) ? Hit{fault.kind, joining, from} : fault;
}

bool AimedFaults::schedule(Fault aim, Moment moment, const Hit& fault, BrokerId from, BrokerId to) {
  constexpr std::string_view kMoments[] = {"before the next message is delivered",
                                           "after the next message is delivered", "when the next message is lost",
                                           "when the response to the next message is lost"};
  ++counts_[aim];
  if (world_.trace().on()) {
    world_.trace().record(fault.victim, "is the victim of the fault " + std::string(name_of(aim)) + ", " +
                                            std::string(kMoments[static_cast<size_t>(moment)]) + " (" +
                                            SimTrace::name(from) + " to " + SimTrace::name(to) + ")");
  }
  const bool holds_message = moment == Moment::before_delivery || moment == Moment::message_lost;
  Duration wait;
  if (!holds_message) wait = Duration::from_us(prng_.between(50, 200 << prng_.below(8)));
  if (moment == Moment::response_lost) world_.links().delay(to, from, wait + Duration::from_us(1));
  world_.clock().after(wait, [this, moment, fault, from, to] {
    if (is_stopped_) return;
    if (moment == Moment::message_lost) world_.links().drop(from, to);
    if (moment == Moment::response_lost) {
      // The sender learns that its link has ended, and for a while nothing else.
      world_.links().drop(from, to);
      world_.links().delay(to, from, Duration::from_ms(prng_.between(1, 300)));
    }
    inject(fault);
  });
  return holds_message;
}

void AimedFaults::inject(const Hit& fault) {
  SimMachine& machine = world_.machine_of(fault.victim);
  // Most faults are over before any timeout, and some outlast a broker's session.
  const Duration duration = Duration::from_ms(prng_.between(1, prng_.chance(1, 3) ? 3'000 : 300));
  switch (fault.kind) {
    case Kind::kill: return crash_(fault.victim, Fault::kill);
    case Kind::power_cut: return crash_(fault.victim, Fault::power_cut);
    case Kind::pause: return machine.running() ? machine.pause(duration) : void();
    case Kind::delay_outgoing: return world_.links().delay(fault.victim, fault.peer, duration);
    case Kind::delay_incoming: return world_.links().delay(fault.peer, fault.victim, duration);
    case Kind::cut_one_way: return cut(fault.peer, fault.victim, duration);
    case Kind::drop: return world_.links().drop(fault.victim, fault.peer);
    case Kind::isolate: break;
  }
  const Duration isolation = Duration::from_ms(prng_.between(1'500, 3'000));  // the others replace it meanwhile
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    const BrokerId other = world_.id_of(node);
    if (other == fault.victim) continue;
    cut(fault.victim, other, isolation);
    cut(other, fault.victim, isolation);
  }
}

void AimedFaults::cut(BrokerId from, BrokerId to, Duration duration) {
  world_.links().cut(from, to);
  world_.clock().after(duration, [this, from, to] { world_.links().heal(from, to); });
}

BrokerId AimedFaults::other_than(BrokerId node) {
  const size_t count = world_.machine_count();
  return world_.id_of((static_cast<size_t>(node.value()) + prng_.below(count - 1)) % count);
}

}  // namespace ottla::sim
