// What a group's coordinator stores for a share-partition, and how each operation changes that. The functions are pure.
// The coordinator writes their result, and responds when it is committed.
//
// Requests may be lost, repeated and reordered, and a deposed leader may not know that it is deposed. So each load
// fences the earlier ones with a new token, and the saves of one token are numbered.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/coordinators/share/snapshot.h"
#include "core/foundation/base/result.h"
#include "core/foundation/model/errors.h"

namespace ottla {

struct StoredShareState {
  // The last leader to load this state got `token`, in the leader epoch `load_epoch`. `sequence` is the number of that
  // leader's last save.
  ShareToken token = kNoShareToken;
  int64_t sequence = 0;
  LeaderEpoch load_epoch = kNoLeaderEpoch;
  // The snapshot stays encoded, because a replay would otherwise decode millions of snapshots that nobody reads.
  std::string snapshot{};

  friend auto operator<=>(const StoredShareState&, const StoredShareState&) = default;
};

// `token` must be new. A load from an older leader epoch is refused, or two leaders would keep fencing each other.
Result<StoredShareState, ErrorCode> state_after_load(const StoredShareState& stored, LeaderEpoch leader_epoch,
                                                     ShareToken token);
// Refuses a save with an old token or a lower sequence number. The last save may be repeated.
Result<StoredShareState, ErrorCode> state_after_save(const StoredShareState& stored, ShareToken token, int64_t sequence,
                                                     std::string_view snapshot);
// Resets the share-partition so that the group starts at offset `next`, which may be ShareSnapshot::kUnsettled. A new
// share-partition is created by resetting a default state.
StoredShareState state_after_reset(const StoredShareState& stored, Offset next);

}  // namespace ottla
