// The rules of replication: how the leader advances the high watermark, where a follower truncates, and which replica
// the controller may elect. They are functions of small values. They allocate nothing and change nothing but their
// argument, so a model checker can run them in every order of events (tests/model_check_testing.h).
//
// Why no acknowledged record is lost. Say that a leader lets its high watermark pass record R.
//
//   1. During the leader's epoch, the controller adds to the ISR only replicas that the leader has requested. So the ISR
//      that the controller has committed, or may commit before the leader learns of it, lies within the maximal ISR:
//      the ISR that the leader knows and the pending one. The leader waits until all of these replicas have R.
//   2. At least min.insync.replicas of them are in the committed ISR. A replica enters the ELR if the ISR is too small
//      without it, or if there is no leader, because nothing is acknowledged then. A replica that leaves a larger ISR
//      does not. So every electable replica was in the ISR when the high watermark last advanced, and has R.
//   3. A new leader begins its epoch at its log end, which is above R. No replica joins its ISR without everything up
//      to there. So what holds for one epoch holds for the next.
//   4. A replica loses R only with its page cache or its disk. Then it is in neither the ISR nor the ELR until it has
//      caught up. While fewer than min.insync.replicas are lost, one replica with R is left.
//
// Step 4 assumes that a replica knows what it has lost. One that was restored from an older copy may not, and may be
// elected. Then its followers do not truncate what they know to be committed (judge_truncation()).
//
// A topic is either persisted or replicated (ottla.durability). The rules use synced offsets for a persisted topic, and
// log end offsets for a replicated one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "core/foundation/model/ids.h"
#include "core/storage/log/files/leader_epochs.h"

namespace ottla {

// The offsets up to which a replica has written and synced its leader's log.
struct ReplicaEnds {
  Offset log_end;
  Offset synced_end;

  friend bool operator==(const ReplicaEnds&, const ReplicaEnds&) = default;
};

// --- Following

// Whether the leader has deleted everything that the follower has, so that the follower must start over at the leader's
// log start.
bool needs_full_truncation(Offset own_start, Offset own_end, Offset leader_start);
// Where a follower truncates its log before it retries. `leader_end` is where the follower's last epoch
// ends in the leader's log, and `own` is where leader_end.epoch ends in the follower's.
Offset truncation_point(Offset own_end, const EpochEnd& leader_end, const EpochEnd& own);
// Describes a follower whose log differs from its leader's from `offset` on.
struct Divergence {
  Offset offset;
  Offset own_high_watermark;
  // The leader epoch of the follower's last batch.
  LeaderEpoch own_last_epoch;
  Offset leader_high_watermark;
  // The leader epoch of the partition's last unclean election.
  LeaderEpoch last_unclean_epoch;
};
enum class TruncationVerdict : uint8_t {
  truncate,
  // The follower copies the records before it truncates them. They may have been acknowledged, but can no longer be
  // kept in the partition.
  keep_copy,
  // The follower keeps its records. The leader has lost committed records, and has to be replaced (on_leader_forgot()).
  refuse,
};
TruncationVerdict judge_truncation(const Divergence& divergence);
// What a follower reports to its leader.
ReplicaEnds ends_to_report(const ReplicaEnds& has, bool persisted);

// --- Leading

// A replica as its leader knows it. The leader has such an entry for itself, too.
struct KnownReplica {
  // The offsets that the replica has reported in this leader epoch, on its latest stream.
  ReplicaEnds ends;
  // True if the replica is in the committed ISR.
  bool in_sync = false;
  // True if the replica is in a requested ISR whose result is not known yet.
  bool in_pending_isr = false;
};

// Returns empty ends, because the offsets that a replica reported in an earlier leader epoch no longer count.
ReplicaEnds ends_in_new_epoch(const ReplicaEnds& reported);
// Stands for an unset min.insync.replicas. The effective value is then 2 for three or more replicas, and otherwise 1.
inline constexpr int32_t kUnsetMinIsr = 0;
// Returns how many replicas must be in sync for records to be acknowledged. `adding` is the number of replicas that a
// reassignment is still adding. They do not raise the requirement until it completes.
size_t effective_min_isr(int64_t min_isr, size_t replicas, size_t adding);
bool has_min_isr(std::span<const KnownReplica> replicas, size_t min_isr_size);
// The high watermark after an end offset or the ISR has changed. It never goes back.
Offset next_high_watermark(Offset now, std::span<const KnownReplica> replicas, size_t min_isr_size, bool persisted);
// Whether the leader may add this replica to the ISR. `epoch_start` is where the leader's log ended when
// its epoch began.
bool may_join_isr(const ReplicaEnds& reported, Offset high_watermark, Offset epoch_start, bool persisted);

// The result of a leader's request to change the ISR.
enum class AlterIsrResult : uint8_t {
  // The request or its response was lost.
  none,
  // The partition has changed since the request was made, perhaps by this very request.
  outdated,
  // The controller has refused the request, so the partition is unchanged.
  refused,
};
// Whether the leader may drop the pending ISR. Until then it retries the request, and waits for those replicas.
bool may_clear_pending_isr(AlterIsrResult result);

// --- Replicas that fail

enum class ReplicaFailure : uint8_t {
  none,
  // The replica's log accepts no batches, but has lost nothing.
  offline,
  // The replica may have lost any of its records.
  damaged,
  // The replica has committed records that its leader lacks.
  ahead,
};
// Whether a damaged replica may drop its log. `failed_in` is the leader epoch in which the damage was found. The leader
// of that epoch may still add the replica to the ISR, by the offsets that it had reported.
bool may_discard_log(LeaderEpoch failed_in, LeaderEpoch now, bool has_other_leader, bool is_in_isr_or_elr);

struct LogExtent {
  Offset start;
  Offset end;
  // The leader epoch of the last batch in the log.
  LeaderEpoch last_epoch = kNoLeaderEpoch;
};
// Whether the other log has all records of this one, and more. If so, the other replica is at least as safe to elect.
bool extends_log(const LogExtent& own, const LogExtent& other);

// --- The controller

struct ReplicaStatus {
  BrokerId broker = kNoBroker;
  bool in_sync = false;
  // A replica in the ELR is not in the ISR, but has every acknowledged record.
  bool in_elr = false;
  // True if the replica's broker may lead, and has the directory that holds the replica.
  bool available = false;
  // True if syncs hang in the replica's directory. Such a replica leads only if no other can.
  bool stalled = false;
};

// The state of a partition that the controller owns. The functions below change it.
struct LeaderAndIsr {
  // The replicas are in the order of preference.
  std::span<ReplicaStatus> replicas;
  BrokerId leader = kNoBroker;
  // The broker that led the partition last. It matters only while the partition has no leader.
  BrokerId last_leader = kNoBroker;
  // True if the change begins a new leader epoch.
  bool new_epoch = false;
  // True if the ISR and the ELR have all acknowledged records on disk.
  bool on_disk = false;
  // The result of effective_min_isr() for the partition.
  size_t min_isr_size = 1;
};

// How the previous incarnation of a broker ended.
enum class ShutdownKind : uint8_t {
  // The broker shut down cleanly or was killed, so the kernel has everything that it wrote.
  log_intact,
  // The machine lost power, so only synced data is certain to exist.
  power_lost,
  disk_lost,
};

ReplicaStatus* find_replica(const LeaderAndIsr& partition, BrokerId broker);
// These functions set the ISR or the effective min ISR, and update the ELR. The leader must be among the `members`.
void set_isr(LeaderAndIsr& partition, std::span<const BrokerId> members);
void update_min_isr(LeaderAndIsr& partition, size_t min_isr_size);
// Removes a broker from the ISR because it is fenced, is shutting down, or has restarted.
void remove_from_isr(LeaderAndIsr& partition, BrokerId broker);
// Call this when a broker registers a new incarnation. That ends the previous one, even if it was never fenced.
void on_broker_restart(LeaderAndIsr& partition, BrokerId broker, ShutdownKind last);
// Call this when a follower reports its own failure. The partition must have a leader with every acknowledged record.
void on_follower_failure(LeaderAndIsr& partition, BrokerId broker, ReplicaFailure failure);
// Replaces a leader that lacks committed records which `follower` has. The follower's broker must be able to lead.
void on_leader_forgot(LeaderAndIsr& partition, BrokerId follower);
// Removes a leader whose syncs hang from the ISR, if another replica in the ISR can lead and is not stalled.
void remove_stalled_leader(LeaderAndIsr& partition);
// Returns the replica that a clean election chooses, or kNoBroker if there is none.
BrokerId choose_leader(const LeaderAndIsr& partition);
// Makes `broker` the leader in a new epoch. It must have a replica of the partition.
void lead(LeaderAndIsr& partition, BrokerId broker);
// Whether the controller may add a replica to the ISR as the leader requests. `reported_epoch` is the replica's broker
// epoch as the leader knows it, and `now` is its current one.
bool may_add_to_isr(int64_t reported_epoch, int64_t now);
// Whether the partition satisfies min ISR without this replica. If so, call remove_replica() before the replica is
// removed from the assignment.
bool may_remove_replica(const LeaderAndIsr& partition, BrokerId broker);
void remove_replica(LeaderAndIsr& partition, BrokerId broker);
// Call one of these functions when the topic's durability changes.
void become_persisted(LeaderAndIsr& partition);
void become_replicated(LeaderAndIsr& partition);

}  // namespace ottla
