#include "core/coordinators/share/fencing.h"

namespace ottla {

Result<StoredShareState, ErrorCode> state_after_load(const StoredShareState& stored, LeaderEpoch leader_epoch,
                                                     ShareToken token) {
  if (leader_epoch < stored.load_epoch) return Failure(ErrorCode::fenced_leader_epoch);
  return StoredShareState{.token = token, .sequence = 0, .load_epoch = leader_epoch, .snapshot = stored.snapshot};
}

Result<StoredShareState, ErrorCode> state_after_save(const StoredShareState& stored, ShareToken token, int64_t sequence,
                                                     std::string_view snapshot) {
  if (token == kNoShareToken || token != stored.token) return Failure(ErrorCode::fenced_state_epoch);
  if (sequence < stored.sequence) return Failure(ErrorCode::fenced_state_epoch);
  return StoredShareState{stored.token, sequence, stored.load_epoch, std::string(snapshot)};
}

StoredShareState state_after_reset(const StoredShareState& stored, Offset next) {
  return {.token = kNoShareToken, .load_epoch = stored.load_epoch, .snapshot = encode_share_snapshot({.next = next})};
}

}  // namespace ottla
