// Forces a new metadata quorum on the data directory of a stopped node (`ottla quorum recover`). This is needed when a
// majority of the voters is lost for good, or the only voter's metadata log is damaged. docs/internals/quorum.md
// explains why it is safe.
//
// A recovery first writes its id into meta.properties, and then a metadata snapshot whose end offset equals that id.
// Nodes open a link only if they have the same recovery id, and a node starts no election while its metadata log ends
// below the id. So a node that has only the first file waits, and the recovery can be repeated.
//
// A damaged metadata log is set aside, and the log that replaces it has only the snapshot.
//
// `disk` is the node's first data directory. Each function locks it, blocks, and deletes nothing. Errors are messages
// for the user.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "core/broker/control/metadata_salvage.h"
#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"
#include "core/foundation/io/disk.h"
#include "core/metadata/image.h"

namespace ottla {

struct RecoveryPlan {
  BrokerId node = kNoBroker;
  // A recovery is not needed if the node is already the only voter and its log is intact.
  bool is_needed = true;
  Offset id{0};
  Offset log_end{0};
  LeaderEpoch log_epoch = kNoLeaderEpoch;
  // A tail is unreadable if the log's files have torn or damaged batches after log_end.
  bool has_unreadable_tail = false;
  // Whether the recovery has to finalize a higher level of ottla.version.
  bool raises_version = false;
  MetadataDamage damage{};
  bool has_other_nodes = false;
  std::map<BrokerId, std::vector<ListenerImage>> other_voters{};
  // The number of partitions that have this node in their ISR or ELR.
  size_t complete_count = 0;
  // The partitions whose replica on this node is in neither the ISR nor the ELR.
  std::vector<TopicPartition> incomplete{};
  // The partitions that have no replica on this node.
  std::vector<TopicPartition> absent{};

  friend bool operator==(const RecoveryPlan&, const RecoveryPlan&) = default;
};

// Works out what a recovery would do, and changes nothing. `others` are the node's other data directories, which are
// needed if records of the metadata log are lost.
Result<RecoveryPlan, std::string> plan_quorum_recovery(Disk& disk, std::span<Disk* const> others = {});
// Makes the node the only voter. Fails if the directory has changed since the plan was made.
Result<void, std::string> recover_quorum(Disk& disk, const RecoveryPlan& plan, Timestamp now,
                                         std::span<Disk* const> others = {});
// Lets another node join the recovered cluster and keep its data. `id` is the id of the recovery.
Result<void, std::string> follow_quorum_recovery(Disk& disk, Offset id, bool is_dry_run = false);

}  // namespace ottla
