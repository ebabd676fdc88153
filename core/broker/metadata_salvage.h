// Reads the metadata log of a stopped node for a forced recovery (quorum_recovery.h), also if it is damaged.
//
// The journal says which bytes the log must have. A bad batch behind them is a torn tail, and ends the log. A bad batch
// within them is damage. One flipped bit is corrected. Otherwise the batch is lost, and the reader goes on with the next
// intact one. It drops the records that cannot be applied without the lost ones.
//
// Lost records may have created topics, or taken permissions away. So after a loss the image gets:
//
//   * the topics and partitions that have folders and are unknown, with settings under which nothing is deleted;
//   * in a cluster with access control, ACLs that deny everything. Only super users get in until an operator has
//     checked the users and the ACLs, and has removed these.
#pragma once

#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/metadata/image.h"
#include "core/replication/raft/voters.h"

namespace ottla {

struct MetadataDamage {
  bool is_found = false;
  std::vector<std::pair<Offset, Offset>> lost{};  // each range by its first and its last offset
  size_t dropped_count = 0;                       // of intact records
  std::vector<std::string> rebuilt_topics{};      // which got partitions from their folders
  bool denies_access = false;

  friend bool operator==(const MetadataDamage&, const MetadataDamage&) = default;
};

struct MetadataLogContent {
  ImagePtr image;  // with all records of the log, whether they are committed or not
  VoterSet voters{};
  bool has_torn_tail = false;
  MetadataDamage damage{};
};

// Applies the log in `disk` to the content of the newest snapshot. Blocks, and changes nothing. Errors are messages.
Result<void, std::string> replay_metadata_log(Disk& disk, MetadataLogContent& content);
// To be called after a loss. `disks` are all data directories of the node by their ids.
Result<void, std::string> make_up_for_loss(const std::map<Uuid, Disk*>& disks, BrokerId node,
                                           MetadataLogContent& content);

}  // namespace ottla
