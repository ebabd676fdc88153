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
  ShareToken token = kNoShareToken;         // of the last load
  int64_t sequence = 0;                     // of the last save with that token
  LeaderEpoch load_epoch = kNoLeaderEpoch;  // the leader epoch of the last load
  std::string snapshot{};                   // encoded, because replay would decode millions that nobody reads

  friend auto operator<=>(const StoredShareState&, const StoredShareState&) = default;
};

// `token` must be new. A load from an older leader epoch is refused, or two leaders would keep fencing each other.
Result<StoredShareState, ErrorCode> state_after_load(const StoredShareState& stored, LeaderEpoch leader_epoch,
                                                     ShareToken token);
// The last save may be repeated.
Result<StoredShareState, ErrorCode> state_after_save(const StoredShareState& stored, ShareToken token, int64_t sequence,
                                                     std::string_view snapshot);
// The group starts again at `next`, which may be ShareSnapshot::kUnsettled. A new state is a reset of the default one.
StoredShareState state_after_reset(const StoredShareState& stored, Offset next);

}  // namespace ottla
