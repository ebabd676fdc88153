// The rules by which a partition is replicated: what its leader counts, what a follower cuts, and whom the controller
// may elect. They are functions of small values. They allocate nothing and change nothing but their argument, so a test
// can try them in every order of events (orders_testing.h). A reason stands at the rule that it is for.
//
// Why no acknowledged record is lost. Say that a leader lets its high watermark pass record R.
//
//   1. While its epoch lasts, the controller adds only replicas that the leader has asked for. So the in-sync set that
//      the controller has written, or may write before the leader hears of it, lies within the one that the leader
//      knows and the one that it has asked for. The leader waits until all of these replicas have R.
//   2. min.insync.replicas of them are written as in sync. Whoever leaves a set that is too small afterwards stays
//      eligible, because nothing is acknowledged any more. So does whoever leaves while there is no leader. Whoever
//      leaves a larger set does not. So whoever may be elected was in the set when the high watermark moved last, and
//      has R.
//   3. A new leader begins its epoch at its log end, which is above R. Nobody joins its in-sync set without everything
//      up to there. So what holds for one epoch holds for the next.
//   4. A replica loses R only with its memory or its disk. It is in no in-sync set then until it has caught up, and
//      not eligible. While fewer than min.insync.replicas are lost, one of those with R is left.
//
// A topic is persisted or replicated (ottla.durability). What counts for the first is on disks, for the second in logs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "core/log/files/leader_epochs.h"
#include "core/model/ids.h"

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
// Where a follower cuts its log, to ask again. At its own end, it may go on. `there` is where the follower's last epoch
// ends in the leader's log, and `own` is where there.epoch ends in the follower's.
Offset truncation_point(Offset own_end, const EpochEnd& there, const EpochEnd& own);
// What a follower tells its leader.
ReplicaEnds ends_to_report(const ReplicaEnds& has, bool persisted);

// --- Leading

// A replica as its leader knows it, the leader itself among them.
struct KnownReplica {
  ReplicaEnds ends;      // as it said in this leader epoch, and by its latest stream
  bool in_sync = false;  // as the controller has written
  bool in_pending_isr = false;    // the leader has asked for an in-sync set that has it, and does not know the answer
};

// What the leader still believes of what a replica said, when a new leader epoch begins.
ReplicaEnds ends_in_new_epoch(const ReplicaEnds& reported);
// How many replicas must be in sync so that records are acknowledged. `adding` of the replicas are only being added:
// until they are there, a partition needs no more than it had before.
size_t effective_min_isr(int64_t min_isr, size_t replicas, size_t adding);
bool has_min_isr(std::span<const KnownReplica> replicas, size_t needed);
// The high watermark after something has moved. It never goes back.
Offset next_high_watermark(Offset now, std::span<const KnownReplica> replicas, size_t needed, bool persisted);
// Whether the leader may ask for an in-sync set with this replica. `epoch_start` is where the leader's log ended when
// its epoch began.
bool may_join_isr(const ReplicaEnds& reported, Offset high_watermark, Offset epoch_start, bool persisted);

// What the leader has heard of its request for another in-sync set.
enum class AlterIsrResult : uint8_t {
  none,      // the request or its answer was lost
  outdated,  // the partition has changed since, perhaps by this request
  refused,   // the partition is as it was, and stays so
};
// Whether it may ask for another set. Until then it repeats what it has asked, and goes on counting it.
bool may_forget_request(AlterIsrResult answer);

// --- The controller

struct ReplicaStatus {
  BrokerId broker = kNoBroker;
  bool in_sync = false;
  bool eligible = false;   // it is not in sync, and has every record that was acknowledged
  bool available = false;  // its broker may lead, and has the directory with this copy
};

// What the controller decides about. The functions below change it.
struct LeaderAndIsr {
  std::span<ReplicaStatus> replicas;  // in the order of preference
  BrokerId leader = kNoBroker;
  BrokerId last_leader = kNoBroker;  // while there is none
  bool new_epoch = false;            // a leader epoch begins
  bool on_disk = false;              // whoever is in sync or eligible has all that was acknowledged on its disk
  size_t needed = 1;                 // in sync, see effective_min_isr()
};

// How the last life of a broker has ended.
enum class ShutdownKind : uint8_t {
  killed,      // or it has stopped. The system has all that the process wrote
  power_lost,  // only what was synced is certain
  disk_lost,
};

ReplicaStatus* find_replica(const LeaderAndIsr& partition, BrokerId broker);
// The in-sync set becomes `members`, or what is eligible is worked out again for another `needed`.
void set_isr(LeaderAndIsr& partition, std::span<const BrokerId> members);
void update_min_isr(LeaderAndIsr& partition, size_t needed);
// The broker is fenced, stops, or has a new life.
void remove_from_isr(LeaderAndIsr& partition, BrokerId broker);
// The broker has registered a new life, which ends the earlier one whether or not anybody has missed it.
void on_broker_restart(LeaderAndIsr& partition, BrokerId broker, ShutdownKind last);
// Who may lead without losing an acknowledged record; kNoBroker if nobody may.
BrokerId choose_leader(const LeaderAndIsr& partition);
void lead(LeaderAndIsr& partition, BrokerId broker);
// Whether the leader's request may be granted for this replica: `opened` is the registration that the leader knows of
// it, and `now` the latest.
bool may_add_to_isr(int64_t opened, int64_t now);
// Whether the partition can do without this copy. If so, remove_replica() comes before the copy leaves the assignment.
bool may_remove_replica(const LeaderAndIsr& partition, BrokerId broker);
void remove_replica(LeaderAndIsr& partition, BrokerId broker);
// The topic's durability changes.
void become_persisted(LeaderAndIsr& partition);
void become_replicated(LeaderAndIsr& partition);

}  // namespace ottla
