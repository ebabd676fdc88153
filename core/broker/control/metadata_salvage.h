// Reads the metadata log of a stopped node for a forced recovery (quorum_recovery.h), even if the log is damaged.
//
// The journal says which bytes the log must have. A bad batch after those bytes is a torn tail, and ends the log. A bad
// batch within them is damage. A single flipped bit is corrected. Otherwise the batch is lost, and the reader continues
// with the next intact one. It drops the records that cannot be applied without the lost ones.
//
// Lost records may have created topics or revoked permissions. So after a loss, the following is added to the image:
//
//   * the unknown topics and partitions that have folders on disk, with settings under which nothing is deleted;
//   * in a cluster with access control, ACLs that deny everything. Only super users get in until an operator has
//     checked the users and the ACLs, and has removed the denials.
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
  // Each lost range is given by its first and its last offset.
  std::vector<std::pair<Offset, Offset>> lost{};
  // The number of intact records that were dropped because they could not be applied without the lost ones.
  size_t dropped_count = 0;
  // The topics whose partitions were rebuilt from their folders on disk.
  std::vector<std::string> rebuilt_topics{};
  bool denies_access = false;

  friend bool operator==(const MetadataDamage&, const MetadataDamage&) = default;
};

struct MetadataLogContent {
  // The image includes all records of the log, whether they are committed or not.
  ImagePtr image;
  VoterSet voters{};
  bool has_torn_tail = false;
  MetadataDamage damage{};
};

// Replays the metadata log on `disk` into `content`, which must hold the newest snapshot. The call blocks, and changes
// nothing on disk. An error is a message for the user.
Result<void, std::string> replay_metadata_log(Disk& disk, MetadataLogContent& content);
// Adds rebuilt topics and denying ACLs to the image after records were lost. `disks` maps the id of each of the node's
// data directories to its disk.
Result<void, std::string> make_up_for_loss(const std::map<Uuid, Disk*>& disks, BrokerId node,
                                           MetadataLogContent& content);

}  // namespace ottla
