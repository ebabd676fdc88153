// Model checks the quorum's rules (rules.h) in every order of a few nodes, messages and faults: bootstrap, joining,
// elections, replication and truncation, commits, changes of voters, restarts, lost disks, late messages, and a voter
// that is restored from an older copy.
//
// The rules are the real ones. The nodes around them are models: a log is a list of epochs. There is no time, so a node
// may campaign at any moment, and whatever can happen may also wait. A request and its response are one step. Nothing
// is lost by that: a message that gets lost is a step that is not taken, and `late` is a response that arrives when
// much has happened since.
//
// The invariants:
//   one leader    in each epoch of a cluster
//   one history   nothing else is committed in the place of what was, nor in a second cluster, while a replica is left
//   no loss       a new leader has all that was committed
//   liveness      once all nodes are up and connected, one can lead and commit. This is played through in every
//                 state
//   no false stop no node stops because its leader lacks committed records
// The last three hold while disks are lost one at a time, and never the only voter's nor one of two. A lost metadata
// folder is a lost disk here, because the node takes a new voter id.
//
// Once a voter was restored, none of these holds. What remains:
//   no truncation below a node's stored committed offset. The node stops instead
//   log matching  logs that have the same entry are equal up to it, even if an epoch's number is used twice
// Snapshots are not modelled.
#pragma once

#include <string>
#include <vector>

#include "core/foundation/base/tests/explore_testing.h"

namespace ottla::raft_testing {

// The events of the model, and its bounds.
struct ModelOptions {
  int configured = 3;         // configured voters: A, B, ...
  int joiners = 0;            // nodes that join: those after them
  bool bootstrapped = false;  // begins when the configured voters have the first batch, and A leads
  int epochs = 3;             // the last one
  int entries = 4;            // in a log, at most
  int disks = 0;              // that are lost
  bool any_disk = false;      // lost at any time. Only "one leader" and "one history" hold then
  bool appends = false;       // the leader writes more than it must
  bool removals = false;      // an operator removes voters
  bool late = false;          // one message comes late, and as often as it likes
  bool syncs_late = false;    // the leader sends what is not on its own disk yet
  bool stores = false;        // nodes store their committed offset
  bool restores = false;      // one node comes back with an older copy of its disk, under the same voter id
  int voters_max = 3;         // up to which the cluster adds voters by itself
};

struct NamedModel {
  const char* name;
  ModelOptions options;
};

// Stops at the first violated invariant. The trace also shows the nodes after each step. "B' leads 3: 1(ABC) 3" means:
// B, with its second disk, leads in epoch 3; its log has an entry of epoch 1, from which on A, B and C vote, and one of
// epoch
// 3.
explore_testing::SearchResult check_model(const ModelOptions& options);

}  // namespace ottla::raft_testing
