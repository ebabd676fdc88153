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
// A topic is persisted or replicated (ottla.durability). The first counts synced offsets, the second log end offsets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "core/foundation/model/ids.h"
#include "core/storage/log/files/leader_epochs.h"

namespace ottla {

// Up to where a replica has its leader's log: in its log, and on its disk.
struct ReplicaEnds {
  Offset log_end;
  Offset synced_end;

  friend bool operator==(const ReplicaEnds&, const ReplicaEnds&) = default;
};

// --- Following

// Whether the follower has nothing that its leader still has, and begins at the leader's log start.
bool needs_full_truncation(Offset own_start, Offset own_end, Offset leader_start);
// Where a follower truncates its log before it retries. `leader_end` is where the follower's last epoch
// ends in the leader's log, and `own` is where leader_end.epoch ends in the follower's.
Offset truncation_point(Offset own_end, const EpochEnd& leader_end, const EpochEnd& own);
// A follower's log and its leader's differ from `offset` on.
struct Divergence {
  Offset offset;
  Offset own_high_watermark;
  LeaderEpoch own_last_epoch;  // of its last batch
  Offset leader_high_watermark;
  LeaderEpoch last_unclean_epoch;  // of the partition
};
enum class TruncationVerdict : uint8_t {
  truncate,
  keep_copy,  // acknowledged records may be among them, and nothing can save them any more
  refuse,     // the leader has forgotten committed records, and has to be replaced (on_leader_forgot())
};
TruncationVerdict judge_truncation(const Divergence& divergence);
// What a follower reports to its leader.
ReplicaEnds ends_to_report(const ReplicaEnds& has, bool persisted);

// --- Leading

// A replica as its leader knows it, the leader itself among them.
struct KnownReplica {
  ReplicaEnds ends;             // as reported in this leader epoch, on its latest stream
  bool in_sync = false;         // it is in the committed ISR
  bool in_pending_isr = false;  // it is in a requested ISR whose result is not known yet
};

// What the leader keeps of a replica's reported ends when a new leader epoch begins.
ReplicaEnds ends_in_new_epoch(const ReplicaEnds& reported);
// min.insync.replicas where nobody has set it on nodes: 2 from three replicas on, and otherwise 1.
inline constexpr int32_t kUnsetMinIsr = 0;
// How many replicas must be in sync so that records are acknowledged. `adding` of the replicas are only being added:
// until they are there, a partition needs no more than it had before.
size_t effective_min_isr(int64_t min_isr, size_t replicas, size_t adding);
bool has_min_isr(std::span<const KnownReplica> replicas, size_t min_isr_size);
// The high watermark after an end offset or the ISR has changed. It never goes back.
Offset next_high_watermark(Offset now, std::span<const KnownReplica> replicas, size_t min_isr_size, bool persisted);
// Whether the leader may add this replica to the ISR. `epoch_start` is where the leader's log ended when
// its epoch began.
bool may_join_isr(const ReplicaEnds& reported, Offset high_watermark, Offset epoch_start, bool persisted);

// The result of a leader's request to change the ISR.
enum class AlterIsrResult : uint8_t {
  none,      // the request or its response was lost
  outdated,  // the partition has changed since, perhaps by this request
  refused,   // the partition is as it was, and stays so
};
// Whether the leader may drop the pending ISR. Until then it retries the request, and waits for those replicas.
bool may_clear_pending_isr(AlterIsrResult result);

// --- Replicas that fail

enum class ReplicaFailure : uint8_t {
  none,
  offline,  // its log takes no batches, and still has all that it had
  damaged,  // it may lack anything
  ahead,    // it has committed records that its leader lacks
};
// Whether a damaged replica may drop its log. `failed_in` is the leader epoch in which the damage was found. The leader
// of that epoch may still add the replica to the ISR, by the offsets that it had reported.
bool may_discard_log(LeaderEpoch failed_in, LeaderEpoch now, bool has_other_leader, bool is_in_isr_or_elr);

struct LogExtent {
  Offset start;
  Offset end;
  LeaderEpoch last_epoch = kNoLeaderEpoch;  // of its last batch
};
// Whether the other log has all records of this one, and more. Then it may lead wherever this one may.
bool extends_log(const LogExtent& own, const LogExtent& other);

// --- The controller

struct ReplicaStatus {
  BrokerId broker = kNoBroker;
  bool in_sync = false;
  bool in_elr = false;     // in the ELR: not in the ISR, but it has every acknowledged record
  bool available = false;  // its broker may lead, and has the directory with this replica
  bool stalled = false;    // the syncs of that directory hang, so it leads only if no other replica can
};

// The state of a partition that the controller owns. The functions below change it.
struct LeaderAndIsr {
  std::span<ReplicaStatus> replicas;  // in the order of preference
  BrokerId leader = kNoBroker;
  BrokerId last_leader = kNoBroker;  // while there is none
  bool new_epoch = false;            // a leader epoch begins
  bool on_disk = false;              // the ISR and the ELR have all acknowledged records on their disks
  size_t min_isr_size = 1;           // see effective_min_isr()
};

// How the previous incarnation of a broker ended.
enum class ShutdownKind : uint8_t {
  log_intact,  // it shut down cleanly or was killed. The kernel has all that the process wrote
  power_lost,  // only what was synced is certain
  disk_lost,
};

ReplicaStatus* find_replica(const LeaderAndIsr& partition, BrokerId broker);
// Set the ISR or the effective min ISR, and update the ELR. The leader must be among the `members`.
void set_isr(LeaderAndIsr& partition, std::span<const BrokerId> members);
void update_min_isr(LeaderAndIsr& partition, size_t min_isr_size);
// The broker is fenced, shuts down, or has restarted.
void remove_from_isr(LeaderAndIsr& partition, BrokerId broker);
// The broker has registered a new incarnation, which ends the previous one even if that was never fenced.
void on_broker_restart(LeaderAndIsr& partition, BrokerId broker, ShutdownKind last);
// A follower has reported its failure. The partition has a leader, and that has every acknowledged record.
void on_follower_failure(LeaderAndIsr& partition, BrokerId broker, ReplicaFailure failure);
// A follower that may lead has committed records that the leader lacks.
void on_leader_forgot(LeaderAndIsr& partition, BrokerId follower);
// Takes a leader whose syncs hang out of the ISR, if a replica in sync can lead whose syncs do not.
void remove_stalled_leader(LeaderAndIsr& partition);
// The replica that a clean election chooses; kNoBroker if there is none.
BrokerId choose_leader(const LeaderAndIsr& partition);
// `broker` must have a replica.
void lead(LeaderAndIsr& partition, BrokerId broker);
// Whether the leader's request may be granted for this replica: `reported_epoch` is the broker epoch that the leader
// knows of it, and `now` the latest.
bool may_add_to_isr(int64_t reported_epoch, int64_t now);
// Whether the partition can do without this replica. If so, remove_replica() comes before the replica leaves the
// assignment.
bool may_remove_replica(const LeaderAndIsr& partition, BrokerId broker);
void remove_replica(LeaderAndIsr& partition, BrokerId broker);
// The topic's durability changes.
void become_persisted(LeaderAndIsr& partition);
void become_replicated(LeaderAndIsr& partition);

}  // namespace ottla
