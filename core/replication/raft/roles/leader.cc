#include "core/replication/raft/roles/leader.h"

#include <algorithm>
#include <array>
#include <functional>
#include <iterator>
#include <string>
#include <utility>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/limits/quorum.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/node_event.h"
#include "core/replication/raft/control_batches.h"

namespace ottla::raft {
namespace {

constexpr size_t kInFlightSizeMax = limits::kMiB;             // to one follower
constexpr Duration kObserverTimeout = Duration::from_s(300);  // as in Kafka
constexpr Duration kTransferTimeout = Duration::from_ms(500);
constexpr Duration kTimeoutNowInterval = Duration::from_ms(100);

}  // namespace

Leader::Leader(Context& context, Counters& counters, const VoterSet& granted, const Bootstrap& bootstrap)
    : context_(context), counters_(counters), bootstrap_(bootstrap), epoch_(context.epoch()), granted_(granted) {
  const Vote& vote = context.election.vote();
  OTTLA_ASSERT(vote.candidate == context.self && vote.epoch >= epoch_, vote.candidate.id, vote.epoch, epoch_);
  OTTLA_ASSERT(voters().count() <= 1 || has_majority(voters(), granted), voters().count(), granted.count());
  ++counters_.leadership_check;  // followers do not acknowledge the checks of an earlier epoch
}

void Leader::begin_epoch() {
  OTTLA_ASSERT(!has_begun() && replicas_.empty());
  Log* log = context_.log.ready();
  if (log == nullptr) return;
  const bool bootstraps = context_.log.empty();
  LeaderChangeInfo start{.leader = context_.self,
                         .voters = bootstraps ? bootstrap_.initial_voters() : voters(),
                         .granted = bootstraps ? VoterSet{context_.self} : granted_,
                         .with_voters = bootstraps};
  for (const BrokerId id : context_.options.awaited_voters) {
    if (start.voters.find(id) == nullptr && !start.awaited.is_full()) start.awaited.put({.id = id, .directory = {}});
  }
  const Bytes batch = epoch_start_batch(start, epoch_, context_.wall_time, builder_);
  const auto appended = append_control_batch(*log, batch);
  if (!appended.ok()) {
    context_.sink.warn("cannot begin a new epoch", {{"error", text(appended.error().code())}});
    return context_.retry_later();
  }
  context_.log.note_epoch_start(BatchView::only(batch).value(), epoch_);
  epoch_start_ = appended->first_offset;
  leader_change_end_ = appended->last_offset + 1;
  OTTLA_ASSERT(has_begun() && leader_change_end_ == log->log_end(), leader_change_end_, log->log_end());
  if (bootstraps) {
    context_.log.history().add({.start = epoch_start_,
                                .end = leader_change_end_,
                                .members = {.voters = start.voters, .awaited = start.awaited}});
  }
  for (const Voter& voter : start.voters) {
    if (voter.id != context_.self.id) replicas_.push_back({.node = voter, .last_contact = context_.now});
  }
  heartbeat_at_ = context_.now;
}

LogResult<AppendedBatch> Leader::append_control_batch(Log& log, Bytes batch) {
  OTTLA_ASSERT(epoch_ == context_.epoch(), epoch_, context_.epoch());
  return log.appender.append_as_leader({.batch = std::move(batch),
                                        .epoch = epoch_,
                                        .origin = BatchOrigin::coordinator,
                                        .max_timestamp = context_.wall_time,
                                        .now = context_.wall_time});
}

// --- The high watermark

Leadership Leader::leadership() const {
  const VoterHistory::Change& change = context_.log.history().latest();
  return {.self = context_.self,
          .epoch_start = epoch_start_,
          .high_watermark = context_.log.high_watermark(),
          .voters_start = change.start,
          .voters_end = change.end,
          .synced_end = context_.log.durable_end(),
          .log_end = context_.log.end()};
}

Offset Leader::next_high_watermark() const {
  OTTLA_ASSERT(has_begun());
  if (context_.log.high_watermark() == context_.log.end()) return context_.log.end();  // as in most turns
  const Leadership own = leadership();
  std::array<SyncedNode, limits::kQuorumVotersMax + 1> nodes{{{.node = own.self, .end = own.synced_end}}};
  size_t count = 1;
  for (const ReplicaState& replica : replicas_) {
    if (voters().has(replica.node)) nodes[count++] = {.node = replica.node, .end = replica.synced_end};
  }
  const Offset next = majority_high_watermark(own, voters(), std::span(nodes).first(count));
  // Counting replicas commits only records of the leader's own epoch, and only with voters that are on its disk.
  OTTLA_ASSERT(next == own.high_watermark || next > epoch_start_, next, own.high_watermark, epoch_start_);
  OTTLA_ASSERT(next == own.high_watermark || own.voters_end <= own.synced_end, own.voters_end, own.synced_end);
  return next;
}

void Leader::on_high_watermark() {
  const bool is_committed = has_begun() && context_.log.high_watermark() >= leader_change_end_;
  OTTLA_ASSERT(is_committed || !is_established_, context_.log.high_watermark(), leader_change_end_);
  if (!is_committed || std::exchange(is_established_, true)) return;
  context_.sink.info("leading the metadata quorum",
                     {{"epoch", epoch_.value()}, {"log_end", context_.log.end().value()}});
}

// --- Liveness

bool Leader::has_synced_less() const {
  return std::ranges::any_of(replicas_, [&](const ReplicaState& replica) {
    return is_streaming(replica) && voters().has(replica.node) && replica.synced_end > context_.log.durable_end();
  });
}

bool Leader::is_responsive(const ReplicaState& replica) const {
  return context_.now < replica.last_contact + context_.options.election_timeout;
}

bool Leader::is_streaming(const ReplicaState& replica) const { return replica.stream != 0 && is_responsive(replica); }

bool Leader::has_quorum() const {
  if (replicas_.empty()) return true;
  VoterSet responsive{context_.self};
  for (const ReplicaState& replica : replicas_) {
    if (is_responsive(replica) && voters().has(replica.node)) responsive.put(replica.node);
  }
  return has_majority(voters(), responsive);
}

void Leader::postpone_timeouts(Duration time) {
  for (ReplicaState& replica : replicas_) replica.last_contact = replica.last_contact + time;
}

// A follower responds only to the leader of the latest epoch that it knows, and no later leader is elected without one
// of those that have responded.
uint64_t Leader::confirmed_check() const {
  std::array<uint64_t, limits::kQuorumVotersMax + 1> acknowledged{counters_.leadership_check};
  size_t count = 1;
  for (const ReplicaState& replica : replicas_) {
    if (voters().has(replica.node)) acknowledged[count++] = replica.acknowledged_check;
  }
  const size_t majority = voters().count() / 2 + 1;
  if (count < majority) return 0;
  std::nth_element(acknowledged.begin(), acknowledged.begin() + majority - 1, acknowledged.begin() + count,
                   std::greater<>());
  return acknowledged[majority - 1];
}

void Leader::record_contact(ReplicaState& replica) const {
  replica.last_contact = context_.now;
  replica.last_contact_wall_time = context_.wall_time;
}

void Leader::on_contact(BrokerId node) {
  for (ReplicaState& replica : replicas_) {
    if (replica.node.id == node) record_contact(replica);
  }
}

void Leader::on_peer_exited(BrokerId peer) {
  for (ReplicaState& replica : replicas_) {
    if (replica.node.id == peer) replica.stream = 0;
  }
}

// --- Replication

void Leader::poll() {
  OTTLA_ASSERT(epoch_ == context_.epoch(), epoch_, context_.epoch());
  counters_.is_check_unsent = false;
  has_unsent_ = false;
  if (replicas_.empty()) return;
  OTTLA_ASSERT(has_begun());
  const bool is_heartbeat_due = context_.now >= heartbeat_at_;
  if (is_heartbeat_due) {
    ++heartbeat_count_;
    heartbeat_at_ = context_.now + context_.options.election_timeout / kHeartbeatsPerTimeout;
    // An observer that stays away for long is forgotten. When it comes back, it looks for the leader itself.
    std::erase_if(replicas_, [&](const ReplicaState& replica) {
      return !voters().has(replica.node) && context_.now >= replica.last_contact + kObserverTimeout;
    });
    for (ReplicaState& replica : replicas_) replica.catch_up_end = context_.log.end();
  }
  promote_observers();
  transfer_leadership();
  for (ReplicaState& replica : replicas_) {
    if (replica.stream != 0) {
      const bool gets_this_one = heartbeat_count_ % kHeartbeatsPerObserver == 0 || voters().has(replica.node);
      replicate(replica, is_heartbeat_due && gets_this_one);
    } else if (is_heartbeat_due) {  // it may not know who leads
      context_.send(replica.node.id, BeginQuorumEpoch{.epoch = epoch_});
    }
  }
  read_.clear();
}

const Leader::ReadBatches* Leader::read_batches(Log& log, Offset start, Offset end) {
  const auto known = std::ranges::find(read_, start, &ReadBatches::start);
  if (known != read_.end()) return &*known;
  auto records = context_.log.reader().read(log, start, end, context_.options.append_size_max);
  if (!records.ok() || !records->has_value() || (*records)->batches.empty()) return nullptr;
  // After a failed sync the page cache may hold other bytes, until the log has written its last batches again.
  const std::optional<Offset> next = next_offset_after((*records)->batches);
  if (!next.has_value()) return nullptr;
  read_.push_back({.start = start, .end = *next, .batches = std::move((*records)->batches)});
  return &read_.back();
}

void Leader::replicate(ReplicaState& replica, bool is_heartbeat_due) {
  const Offset high_watermark = context_.log.high_watermark();
  OTTLA_ASSERT(replica.sent_high_watermark <= high_watermark, replica.sent_high_watermark, high_watermark);
  OTTLA_ASSERT(replica.sent_check <= counters_.leadership_check, replica.sent_check, counters_.leadership_check);
  const auto send = [&](Bytes batches, Offset next) {
    const Offset start = batches.empty() ? next : replica.sent_end;
    replica.sent_end = next;
    replica.in_flight_size += batches.size();
    replica.sent_high_watermark = high_watermark;
    replica.sent_check = counters_.leadership_check;
    is_heartbeat_due = false;
    context_.send(replica.node.id, AppendEntriesRequest{.epoch = epoch_,
                                                        .stream = replica.stream,
                                                        .start = start,
                                                        .batches = std::move(batches),
                                                        .high_watermark = high_watermark,
                                                        .leadership_check = counters_.leadership_check});
  };
  Log* log = context_.log.ready();
  // The log may have dropped what the follower needs next. When the follower receives another offset than its own log
  // end, it requests a new stream, and gets a snapshot.
  if (log != nullptr && replica.sent_end < log->log_start()) return send({}, log->log_start());
  const Offset end = sendable_end(leadership());
  const bool votes = voters().has(replica.node);
  while (log != nullptr && replica.sent_end < end && replica.in_flight_size < kInFlightSizeMax) {
    // Commits wait for the voters, which are few. Observers may wait for the next turn.
    if (!votes && !context_.budget.has_left()) {
      has_unsent_ = true;
      if (!is_heartbeat_due) return;
      break;
    }
    const ReadBatches* read = read_batches(*log, replica.sent_end, end);
    if (read == nullptr) break;
    context_.budget.spend(static_cast<int64_t>(1 + read->batches.size() / kBytesPerWork));
    send(read->batches, read->end);
  }
  // Each heartbeat of a broker starts a leadership check. Only voters can confirm it.
  const bool is_up_to_date =
      replica.sent_high_watermark == high_watermark && (!votes || replica.sent_check == counters_.leadership_check);
  if (is_heartbeat_due || !is_up_to_date) send({}, replica.sent_end);
}

Leader::ReplicaState& Leader::replica_of(const Voter& node) {
  const auto place = std::lower_bound(replicas_.begin(), replicas_.end(), node.id,
                                      [](const ReplicaState& replica, BrokerId id) { return replica.node.id < id; });
  if (place == replicas_.end() || place->node.id != node.id) return *replicas_.insert(place, {.node = node});
  if (place->node != node) *place = {.node = node};  // it has lost its disk
  return *place;
}

void Leader::on_stream_request(BrokerId from, const StreamRequest& request) {
  OTTLA_ASSERT(request.epoch == epoch_, request.epoch, epoch_);
  const Log* log = context_.log.ready();
  if (request.node.id != from || log == nullptr || !has_begun()) return;

  // Another epoch of that number has nothing in common with this log's.
  const bool is_other_epoch = is_reused_epoch(context_.log.epoch_id(request.log.epoch), request.epoch_id);
  const EpochEnd epoch_end = log->epochs().end_of(request.log.epoch + (is_other_epoch ? -1 : 0), log->log_end());
  const std::vector<SnapshotId>& retained = context_.log.snapshots().retained();
  const auto at_start = std::ranges::find(retained, log->log_start(), &SnapshotId::end);
  const LeaderEpoch before_start = at_start == retained.end() ? kNoLeaderEpoch : at_start->epoch;
  std::optional<SnapshotId> snapshot;
  if (needs_snapshot(request.log, log->log_start(), before_start) && !retained.empty()) snapshot = retained.back();
  const bool matches = !snapshot.has_value() && !is_other_epoch && log_matches(request.log, epoch_end);

  ReplicaState& replica = replica_of(request.node);
  record_contact(replica);
  replica.may_vote = request.may_vote;
  replica.machine = request.machine;
  replica.stream = matches ? ++counters_.last_stream : 0;
  replica.catch_up_end = log->log_end();
  replica.last_caught_up = context_.now;
  replica.sent_end = request.log.end;
  replica.in_flight_size = 0;
  replica.sent_high_watermark = Offset(0);
  replica.sent_check = 0;
  context_.send(from, StreamResponse{.epoch = epoch_,
                                     .stream = replica.stream,
                                     .requested = request.log,
                                     .matches = matches,
                                     .epoch_end = epoch_end,
                                     .snapshot = snapshot});
}

void Leader::on_append_entries_response(BrokerId from, const AppendEntriesResponse& response) {
  OTTLA_ASSERT(response.epoch == epoch_, response.epoch, epoch_);
  for (ReplicaState& replica : replicas_) {
    if (replica.node.id != from || replica.stream != response.stream || response.stream == 0) continue;
    record_contact(replica);
    replica.synced_end = std::max(replica.synced_end, response.synced_end);
    replica.acknowledged_check = std::max(replica.acknowledged_check, response.leadership_check);
    // While the log grows, no follower ever has all of it. So the log end at the last heartbeat is enough.
    if (replica.synced_end >= replica.catch_up_end) {
      replica.last_caught_up = context_.now;
      replica.last_caught_up_wall_time = context_.wall_time;
    }
    if (response.log_end == replica.sent_end) replica.in_flight_size = 0;
  }
}

// --- Automatic changes of voters

// Whether the node is an observer that may become a voter without an operator's request.
bool Leader::is_promotable(const ReplicaState& replica) const {
  return !voters().has(replica.node) && replica.may_vote && is_streaming(replica) &&
         !members().removed.has(replica.node);
}

std::string_view Leader::machine_of(BrokerId node) const {
  if (node == context_.self.id) return context_.options.machine;
  const auto found = std::ranges::lower_bound(replicas_, node, {}, [](const auto& replica) { return replica.node.id; });
  return found == replicas_.end() || found->node.id != node ? std::string_view() : found->machine;
}

// The nodes of a machine fail together, so a second voter there would add no safety. It would also take the place of a
// machine that joins later.
VoterSet Leader::one_for_each_machine(std::span<const Voter> promotable) const {
  VoterSet chosen;
  for (const Voter& node : promotable) {
    if (voters().find(node.id) != nullptr) chosen.put(node);  // a voter with a new disk
  }
  for (const Voter& node : promotable) {
    if (chosen.is_full()) break;
    const std::string_view machine = machine_of(node.id);
    const auto is_beside = [&](const Voter& other) { return machine_of(other.id) == machine; };
    if (machine.empty() || (std::ranges::none_of(voters(), is_beside) && std::ranges::none_of(chosen, is_beside))) {
      chosen.put(node);
    }
  }
  return chosen;
}

// The next change that the leader makes for these observers; the latest members if there is none.
QuorumMembers Leader::planned_members(std::span<const Voter> promotable) const {
  const QuorumMembers& current = members();
  QuorumMembers next = current;
  // An initial voter, or a node whose old directory was removed, comes first, however many voters there are.
  for (const Voter& node : promotable) {
    if (current.replaced.find(node.id) == nullptr && current.awaited.find(node.id) == nullptr) continue;
    next.voters = next_voters(current.voters, std::span(&node, 1), current.voters.count() + 1);
    if (next.voters != current.voters) return next;
  }
  const VoterSet spread = one_for_each_machine(promotable);
  if (current.voters.count() == 1 && !current.awaited.empty()) {
    const auto is_awaited = [&](const Voter& node) { return current.awaited.find(node.id) != nullptr; };
    std::vector<Voter> chosen;
    std::ranges::copy_if(promotable, std::back_inserter(chosen), is_awaited);
    // Two initial voters leave the third place to any node.
    if (chosen.size() == current.awaited.count())
      std::ranges::remove_copy_if(spread, std::back_inserter(chosen), is_awaited);
    next.voters = next_voters(current.voters, chosen, context_.options.target_voter_count);
    return next;
  }
  next.voters = next_voters(current.voters, {spread.begin(), spread.end()}, context_.options.target_voter_count);
  if (next.voters.count() > current.voters.count()) next.replaced = {};  // others have taken their places
  for (const Voter& voter : current.voters) {
    if (next.voters.find(voter.id) == nullptr && !next.replaced.is_full()) next.replaced.put(voter);
  }
  return next;
}

// Another observer counts while it catches up, because one voter becomes three only with two observers. One that lags
// for long does not count, or it would keep this node fenced.
bool Leader::is_becoming_voter(BrokerId node) const {
  const auto found = std::ranges::find(replicas_, node, [](const ReplicaState& replica) { return replica.node.id; });
  if (found == replicas_.end() || !is_streaming(*found)) return true;  // its directory is not known yet
  if (!is_promotable(*found)) return false;
  std::vector<Voter> promotable;
  for (const ReplicaState& replica : replicas_) {
    const bool counts =
        replica.node.id == node || context_.now < replica.last_caught_up + context_.options.election_timeout;
    if (counts && is_promotable(replica)) promotable.push_back(replica.node);
  }
  return planned_members(promotable).voters != voters();
}

bool Leader::may_change_to(const VoterSet& next) const {
  const Leadership own = leadership();
  std::array<SyncedNode, limits::kQuorumVotersMax + 1> nodes{{{.node = own.self, .end = own.synced_end}}};
  size_t count = 1;
  for (const ReplicaState& replica : replicas_) {
    // A node's progress counts here only while it responds: it may have lost its disk since.
    if (is_streaming(replica) && next.has(replica.node)) {
      nodes[count++] = {.node = replica.node, .end = replica.synced_end};
    }
  }
  return may_change_voters(own, next, std::span(nodes).first(count));
}

void Leader::promote_observers() {
  if (!is_established_) return;
  promotable_.clear();
  for (const ReplicaState& replica : replicas_) {
    if (replica.synced_end >= replica.catch_up_end && is_promotable(replica)) promotable_.push_back(replica.node);
  }
  if (promotable_.empty()) return;
  const QuorumMembers next = planned_members(promotable_);
  if (next.voters != voters() && may_change_to(next.voters)) (void)append_members(next);
}

bool Leader::append_members(QuorumMembers next) {
  // One change at a time, after a commit in this epoch, and never without the leader.
  const Offset last_change_end = context_.log.history().latest().end;
  OTTLA_ASSERT(context_.log.high_watermark() >= last_change_end, context_.log.high_watermark(), last_change_end);
  OTTLA_ASSERT(is_established_);
  OTTLA_ASSERT(is_voter(next.voters, context_.self));
  for (const Voter& voter : next.voters) {
    next.removed.remove(voter.id);
    next.replaced.remove(voter.id);
    next.awaited.remove(voter.id);
  }
  Log* log = context_.log.ready();
  if (log == nullptr) return false;
  const auto appended = append_control_batch(*log, voters_batch(next, epoch_, context_.wall_time, builder_));
  if (!appended.ok()) return false;
  std::string ids;
  for (const Voter& voter : next.voters) ids += (ids.empty() ? "" : ", ") + std::to_string(voter.id.value());
  report_event(context_.sink, NodeEvent::voters_changed, {{"voters", ids}});
  context_.log.history().add({.start = appended->first_offset, .end = appended->last_offset + 1, .members = next});
  return true;
}

// --- Requests of operators

std::vector<QuorumNode> Leader::nodes() const {
  std::vector<QuorumNode> nodes;
  for (const Voter& voter : voters()) {
    nodes.push_back({.node = voter, .is_voter = true});
    if (voter == context_.self)
      nodes.back() = {voter, true, context_.log.end(), context_.wall_time, context_.wall_time};
  }
  for (const ReplicaState& replica : replicas_) {
    const bool has_responded = replica.last_contact_wall_time != Timestamp::none();
    const QuorumNode known{.node = replica.node,
                           .is_voter = voters().has(replica.node),
                           .log_end = has_responded ? replica.synced_end : Offset(-1),
                           .last_contact = replica.last_contact_wall_time,
                           .last_caught_up = replica.last_caught_up_wall_time};
    const auto at =
        std::ranges::find_if(nodes, [&](const QuorumNode& listed) { return listed.node.id >= known.node.id; });
    if (known.is_voter) {
      *at = known;
    } else {
      nodes.insert(at, known);
    }
  }
  return nodes;
}

VoterChange Leader::add_voter(const Voter& node) {
  if (!is_established_) return VoterChange::not_leader;
  if (voters().has(node)) return VoterChange::no_change;
  if (voters().find(node.id) != nullptr) return VoterChange::other_directory;
  const auto replica = std::ranges::find(replicas_, node, &ReplicaState::node);
  if (replica == replicas_.end() || !is_streaming(*replica)) return VoterChange::unreachable;
  if (!replica->may_vote) return VoterChange::not_eligible;
  if (voters().is_full()) return VoterChange::too_many;

  QuorumMembers next = members();
  if (!context_.is_only_voter()) {
    next.voters.put(node);
  } else {
    if (next.removed.has(node)) next.removed.remove(node.id);
    // This is how an operator fills the place of an initial voter that never joins.
    if (!next.awaited.empty() && next.awaited.find(node.id) == nullptr) {
      if (next.awaited.is_full()) return VoterChange::too_many;
      next.awaited.put({.id = node.id, .directory = {}});
    }
    if (next == members()) return VoterChange::awaits_third_voter;
  }
  if (!may_change_to(next.voters) || !append_members(next)) return VoterChange::retry_later;
  return context_.is_only_voter() ? VoterChange::awaits_third_voter : VoterChange::written;
}

// The log records who was removed, so that no leader promotes the node again by itself. The node need not learn of it.
VoterChange Leader::remove_voter(const Voter& voter) {
  if (!is_established_) return VoterChange::not_leader;
  if (!voters().has(voter)) return VoterChange::no_change;
  if (context_.is_only_voter()) return VoterChange::last_voter;
  if (voter == context_.self) {
    resign();
    return VoterChange::retry_later;
  }

  QuorumMembers next = members();
  next.voters.remove(voter.id);
  if (next.removed.is_full()) {
    // One of the removed nodes has to be forgotten. A node that is down is probably gone for good, while a running one
    // would be promoted again.
    const Voter* down = std::find_if(next.removed.begin(), next.removed.end(), [&](const Voter& node) {
      return std::ranges::none_of(replicas_,
                                  [&](const auto& replica) { return replica.node == node && is_streaming(replica); });
    });
    next.removed.remove((down == next.removed.end() ? next.removed.begin() : down)->id);
  }
  next.removed.put(voter);
  return may_change_to(next.voters) && append_members(next) ? VoterChange::written : VoterChange::retry_later;
}

// --- Leadership transfer

void Leader::resign() {
  const auto is_successor = [&](const ReplicaState& replica) {
    return is_streaming(replica) && voters().has(replica.node);
  };
  if (is_resigning() || std::ranges::none_of(replicas_, is_successor)) return;
  resigning_until_ = context_.now + kTransferTimeout;
  has_unsent_ = true;
}

void Leader::transfer_leadership() {
  if (!is_resigning() || context_.now < counters_.next_timeout_now_at) return;
  for (const ReplicaState& replica : replicas_) {
    if (!is_streaming(replica) || replica.synced_end != context_.log.end() || !voters().has(replica.node)) continue;
    counters_.next_timeout_now_at = context_.now + kTimeoutNowInterval;
    return context_.send(replica.node.id, TimeoutNow{.epoch = epoch_});
  }
}

}  // namespace ottla::raft
