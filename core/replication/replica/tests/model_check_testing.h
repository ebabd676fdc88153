// Model checks the rules of replication (replication_rules.h) in every interleaving of three brokers, a controller and
// faults: elections, replication and truncation, ISR changes, kills, power losses, lost disks, false fencing, stale
// metadata, restores from an older copy, unclean elections.
//
// The rules are the real ones. The brokers around them are models that share one partition with a record or two.
// Failures are not counted: versions of the partition and leader epochs are named from the oldest that still matters,
// so the world comes back to where it was, and "all" interleavings are runs of any length.
//
// The invariants:
//   no loss       an acknowledged record is in the log of every later leader, while fewer than min.insync.replicas
//                 nodes have lost power (of a persisted topic: their disk). A node counts until it is in sync again
//   one history   logs agree below every high watermark, a follower never truncates what was readable, and no two leaders
//                 append in one epoch
//   true acks     a producer gets an acknowledgement of its own record only
//   liveness           once all nodes are up and reach each other, all are in sync and everything is readable. This is
//                 checked in one state of 32
//   no false report   no follower refuses to truncate, or keeps a copy
//
// A restore that the controller notices counts as a lost disk. Two faults do lose acknowledged records. With them, "no
// loss" and "true acks" do not hold, and logs may differ below their high watermarks. What holds instead:
//   unclean election    a follower keeps a copy of every committed record that it truncates, and never refuses
//   unnoticed restore   a follower never truncates below its own high watermark without a copy. It keeps a copy only if
//                       both histories have committed records, or after an unclean election. Otherwise it refuses
//
// An older copy has a prefix of the present log. Compaction is not modelled.
//
// A batch and a report take one step each. One that is late is one whose step comes late: messages in flight have no
// effect, and a stream ends with the epoch and with either node's process. A node does nothing with its replica before
// its image has its own registration, which the controller's runtime sees to.
#pragma once

#include <string>
#include <vector>

#include "core/foundation/base/tests/explore_testing.h"

namespace ottla::replica_testing {

// A node comes back with an older copy of its log and high watermark.
enum class Restores : uint8_t { none, noticed, unnoticed };

// What the model includes, and its bounds.
struct ModelOptions {
  int records = 1;
  int versions = 2;            // of the partition, that are in use at a time: how stale a broker's metadata may be
  bool persisted = false;      // the topic's durability
  bool power_cuts = true;      // a machine forgets what it had not synced
  bool disk_losses = false;    // a node comes back with an empty directory
  bool reassignments = false;  // the assignment changes
  bool durability_changes = false;
  bool min_changes = false;       // min.insync.replicas becomes 1, and 2 again
  bool is_min_isr_unset = false;  // it follows the number of replicas
  Restores restores = Restores::none;
  bool unclean_elections = false;
  bool delays = true;  // without them, metadata, reports, requests for an ISR and restarts take effect at once

  // Whether acknowledged records may be lost.
  [[nodiscard]] bool is_lossy() const { return restores == Restores::unnoticed || unclean_elections; }
};

// Stops at the first violated invariant.
explore_testing::SearchResult check_model(const ModelOptions& options, uint64_t states_max = 30'000'000);

}  // namespace ottla::replica_testing
