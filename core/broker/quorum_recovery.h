// Forces a new metadata quorum on the data directory of a stopped node, after a majority of the voters was lost for
// good, or the metadata log of the only one is damaged (`ottla quorum recover`). docs/internals/quorum.md says why this is safe.
//
// A recovery writes two files: its id into meta.properties, and then a snapshot of the metadata that ends at the offset
// with that number. Nodes have a link only if they have the same id, and a node starts no election while its metadata
// log ends below it. So a node that has only the first file waits, and the recovery can be repeated.
//
// A damaged log is set aside, and its successor has only the snapshot.
//
// `disk` is the node's first data directory. Each function locks it, blocks, and deletes nothing. Errors are messages
// for the user.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "core/broker/metadata_salvage.h"
#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"
#include "core/foundation/io/disk.h"
#include "core/metadata/image.h"

namespace ottla {

struct RecoveryPlan {
  BrokerId node = kNoBroker;
  bool is_needed = true;  // false: the node is the only voter already, and its log is intact
  Offset id{0};           // of the recovery
  Offset log_end{0};      // of the metadata log
  LeaderEpoch log_epoch = kNoLeaderEpoch;
  bool has_unreadable_tail = false;  // the log's files have torn or damaged batches after log_end
  bool raises_version = false;       // the recovery finalizes the level of ottla.version that it needs
  MetadataDamage damage{};
  bool has_other_nodes = false;
  std::map<BrokerId, std::vector<ListenerImage>> other_voters{};
  size_t complete_count = 0;                 // partitions that have this node in their ISR or ELR
  std::vector<TopicPartition> incomplete{};  // it has a replica, which is in neither
  std::vector<TopicPartition> absent{};      // it has no replica

  friend bool operator==(const RecoveryPlan&, const RecoveryPlan&) = default;
};

// Changes nothing. `others` are the node's other data directories, which it needs if records of the log are lost.
Result<RecoveryPlan, std::string> plan_quorum_recovery(Disk& disk, std::span<Disk* const> others = {});
// Makes the node the only voter. Fails if the directory has changed since the plan was made.
Result<void, std::string> recover_quorum(Disk& disk, const RecoveryPlan& plan, Timestamp now,
                                         std::span<Disk* const> others = {});
// Lets another node with its data into the cluster that the recovery with this id has made.
Result<void, std::string> follow_quorum_recovery(Disk& disk, Offset id, bool is_dry_run = false);

}  // namespace ottla
