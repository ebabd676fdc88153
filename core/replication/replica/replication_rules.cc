#include "core/replication/replica/replication_rules.h"

#include <algorithm>

#include "core/foundation/base/assert.h"

namespace ottla {

namespace {

// Below min ISR, or without a leader, nothing is acknowledged. So a replica that leaves the ISR then still has all
// acknowledged records.
void update_elr(LeaderAndIsr& partition) {
  const auto in_sync = std::ranges::count_if(partition.replicas, &ReplicaStatus::in_sync);
  const bool acknowledges = partition.leader != kNoBroker && static_cast<size_t>(in_sync) >= partition.min_isr_size;
  for (ReplicaStatus& replica : partition.replicas) replica.in_elr &= !replica.in_sync && !acknowledges;
}

void set_in_sync(ReplicaStatus& replica, bool in_sync) {
  replica.in_elr |= replica.in_sync;
  replica.in_sync = in_sync;
}

Offset effective_end(const ReplicaEnds& ends, bool persisted) { return persisted ? ends.synced_end : ends.log_end; }

}  // namespace

// --- Following

// If the follower ends where the leader's log starts, all it has is deleted there. The two logs cannot be compared any
// more.
bool needs_full_truncation(Offset own_start, Offset own_end, Offset leader_start) {
  return own_end < leader_start || (own_end == leader_start && own_start < leader_start);
}

// Only the divergent tail is truncated, and never to the high watermark: a follower's is stale, and what lies above it
// may be acknowledged.
Offset truncation_point(Offset own_end, const EpochEnd& leader_end, const EpochEnd& own) {
  return std::max(Offset(0), std::min({own_end, leader_end.end_offset, own.end_offset}));
}

// A log with a batch from the last unclean epoch on has seen that election, so all that it has committed still counts.
// If the leader has committed other records at these offsets, one of the two histories has to go. That is the follower's,
// because clients are using the other.
TruncationVerdict judge_truncation(const Divergence& divergence) {
  if (divergence.own_last_epoch < divergence.last_unclean_epoch) return TruncationVerdict::keep_copy;
  if (divergence.offset >= divergence.own_high_watermark) return TruncationVerdict::truncate;
  return divergence.leader_high_watermark > divergence.offset ? TruncationVerdict::keep_copy
                                                              : TruncationVerdict::refuse;
}

// Always both, each as it is. A topic may become persisted at any moment, and the leader then trusts that the synced
// end is on the disk.
ReplicaEnds ends_to_report(const ReplicaEnds& has, [[maybe_unused]] bool persisted) { return has; }

// --- Leading

// The follower may have truncated its log under another leader in between.
ReplicaEnds ends_in_new_epoch([[maybe_unused]] const ReplicaEnds& reported) { return ReplicaEnds(); }

size_t effective_min_isr(int64_t min_isr, size_t replicas, size_t adding) {
  const size_t count = std::max<size_t>(replicas - std::min(adding, replicas), 1);
  if (min_isr <= kUnsetMinIsr) return count >= 3 ? 2 : 1;
  return std::min(static_cast<size_t>(min_isr), count);
}

// Only the committed ISR counts. Before the controller adds a pending replica, it may elect one from the ELR that lacks
// the record.
bool has_min_isr(std::span<const KnownReplica> replicas, size_t min_isr_size) {
  return static_cast<size_t>(std::ranges::count_if(replicas, &KnownReplica::in_sync)) >= min_isr_size;
}

// The maximal ISR counts: the controller may have added a pending replica, and may elect it, before the leader learns
// of that.
Offset next_high_watermark(Offset now, std::span<const KnownReplica> replicas, size_t min_isr_size, bool persisted) {
  if (!has_min_isr(replicas, min_isr_size)) return now;
  Offset least(INT64_MAX);
  for (const KnownReplica& replica : replicas) {
    if (replica.in_sync || replica.in_pending_isr) least = std::min(least, effective_end(replica.ends, persisted));
  }
  return least == Offset(INT64_MAX) ? now : std::max(now, least);
}

// Up to the start of the epoch as well: a new leader's high watermark is what it received as a follower, and more may
// be acknowledged.
bool may_join_isr(const ReplicaEnds& reported, Offset high_watermark, Offset epoch_start, bool persisted) {
  const Offset end = effective_end(reported, persisted);
  return end >= high_watermark && end >= epoch_start;
}

bool may_clear_pending_isr(AlterIsrResult result) { return result == AlterIsrResult::refused; }

// --- Replicas that fail

bool may_discard_log(LeaderEpoch failed_in, LeaderEpoch now, bool has_other_leader, bool is_in_isr_or_elr) {
  return now > failed_in && has_other_leader && !is_in_isr_or_elr;
}

// A later epoch proves nothing. A leader commits the records of earlier epochs without writing one of its own.
bool extends_log(const LogExtent& own, const LogExtent& other) {
  if (other.end <= own.end || other.start == other.end) return false;
  return own.start == own.end ? other.start >= own.start : other.last_epoch == own.last_epoch;
}

// --- The controller

ReplicaStatus* find_replica(const LeaderAndIsr& partition, BrokerId broker) {
  const auto found = std::ranges::find(partition.replicas, broker, &ReplicaStatus::broker);
  return found == partition.replicas.end() ? nullptr : &*found;
}

void set_isr(LeaderAndIsr& partition, std::span<const BrokerId> members) {
  // The leader is in its ISR. One that wants to leave is replaced instead.
  OTTLA_ASSERT(partition.leader == kNoBroker || std::ranges::find(members, partition.leader) != members.end(),
               partition.leader);
  for (ReplicaStatus& replica : partition.replicas) {
    set_in_sync(replica, std::ranges::find(members, replica.broker) != members.end());
  }
  update_elr(partition);
}

void update_min_isr(LeaderAndIsr& partition, size_t min_isr_size) {
  partition.min_isr_size = min_isr_size;
  update_elr(partition);
}

// A single replica stays in the ISR: no other has more, and the partition waits for it.
void remove_from_isr(LeaderAndIsr& partition, BrokerId broker) {
  if (partition.leader == broker && broker != kNoBroker) {
    partition.last_leader = broker;
    partition.leader = kNoBroker;
    partition.new_epoch = true;
  }
  ReplicaStatus* replica = find_replica(partition, broker);
  if (replica == nullptr || partition.replicas.size() == 1) return;
  set_in_sync(*replica, false);
  update_elr(partition);
}

// The kernel keeps what a killed process wrote. If a kill removed the replica from the ELR, one kill and one power loss
// would be enough to need unclean recovery.
void on_broker_restart(LeaderAndIsr& partition, BrokerId broker, ShutdownKind last) {
  remove_from_isr(partition, broker);
  const bool is_complete = last == ShutdownKind::log_intact || (last == ShutdownKind::power_lost && partition.on_disk);
  if (ReplicaStatus* replica = find_replica(partition, broker)) replica->in_elr &= is_complete;
}

// In a new leader epoch the leader has forgotten what the follower has reported.
void on_follower_failure(LeaderAndIsr& partition, BrokerId broker, ReplicaFailure failure) {
  OTTLA_ASSERT(partition.leader != kNoBroker && partition.leader != broker, partition.leader);
  on_broker_restart(partition, broker,
                    failure == ReplicaFailure::damaged ? ShutdownKind::disk_lost : ShutdownKind::log_intact);
  partition.new_epoch = true;  // for a failed follower
}

// The rest of the ISR may have followed the leader. If one of them were elected, the former leader would join its ISR,
// and the two would take turns for ever.
//
// A follower outside the ISR and the ELR may lack committed records too. So it gives way to the ELR, and to members of
// the ISR that are down. Its election does not count as unclean, because a replica that has still more must be able to
// refuse it in turn.
void on_leader_forgot(LeaderAndIsr& partition, BrokerId follower) {
  const ReplicaStatus& witness = *find_replica(partition, follower);
  const bool is_complete = witness.in_sync || witness.in_elr;
  on_broker_restart(partition, partition.leader, ShutdownKind::disk_lost);
  for (const ReplicaStatus& replica : partition.replicas) {
    if (replica.in_sync && replica.broker != follower && (is_complete || replica.available))
      on_broker_restart(partition, replica.broker, ShutdownKind::disk_lost);
  }
  const auto is_electable = [](const ReplicaStatus& replica) { return replica.in_sync || replica.in_elr; };
  if (!is_complete && std::ranges::any_of(partition.replicas, is_electable)) return;
  lead(partition, follower);
  partition.on_disk &= is_complete;
}

// It leaves the ISR at once, or its successor would wait for it just as long again.
//
// Disks that are equally slow finish their syncs at different times, so each may look stalled in turn. If most replicas
// do, the storage is slow for all, and another election would not help.
void remove_stalled_leader(LeaderAndIsr& partition) {
  const auto stalled_count = static_cast<size_t>(std::ranges::count_if(partition.replicas, &ReplicaStatus::stalled));
  if (2 * stalled_count > partition.replicas.size()) return;
  const ReplicaStatus* leader = find_replica(partition, partition.leader);
  const auto can_succeed = [](const ReplicaStatus& other) {
    return other.in_sync && other.available && !other.stalled;
  };
  if (leader != nullptr && leader->stalled && std::ranges::any_of(partition.replicas, can_succeed))
    remove_from_isr(partition, leader->broker);
}

BrokerId choose_leader(const LeaderAndIsr& partition) {
  for (const auto fits : {&ReplicaStatus::in_sync, &ReplicaStatus::in_elr}) {
    for (const bool stalled : {false, true}) {
      for (const ReplicaStatus& replica : partition.replicas) {
        if (replica.*fits && replica.available && replica.stalled == stalled) return replica.broker;
      }
    }
  }
  return kNoBroker;
}

void lead(LeaderAndIsr& partition, BrokerId broker) {
  partition.leader = broker;
  partition.new_epoch = true;
  ReplicaStatus* replica = find_replica(partition, broker);
  OTTLA_ASSERT(replica != nullptr, broker);
  set_in_sync(*replica, true);
  update_elr(partition);
  OTTLA_ASSERT(replica->in_sync && !replica->in_elr, broker);
}

// A replica whose broker has started again may have lost its tail since its last report.
bool may_add_to_isr(int64_t reported_epoch, int64_t now) { return reported_epoch == now; }

// The replicas that stay must satisfy min ISR.
bool may_remove_replica(const LeaderAndIsr& partition, BrokerId broker) {
  size_t in_sync = 0;
  for (const ReplicaStatus& replica : partition.replicas)
    in_sync += replica.in_sync && replica.broker != broker ? 1 : 0;
  return in_sync >= partition.min_isr_size;
}

// A new leader epoch begins. Otherwise the leader would apply the reported offsets of a deleted replica to a new one on
// the same broker.
void remove_replica(LeaderAndIsr& partition, BrokerId broker) {
  remove_from_isr(partition, broker);
  if (ReplicaStatus* replica = find_replica(partition, broker)) replica->in_elr = false;
  partition.new_epoch = true;
}

// The disks are trusted only after the leader has reported that all of them have the acknowledged records.
void become_persisted(LeaderAndIsr& partition) { partition.on_disk = false; }

void become_replicated(LeaderAndIsr& partition) { partition.on_disk = false; }

}  // namespace ottla
