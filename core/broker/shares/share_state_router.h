// Loads and saves the state of share-partitions at their groups' coordinators, and serves those requests for the groups
// that this broker coordinates. The loads and saves of one turn are batched into common messages.
//
// LeaderRouter describes the retries, and when the callbacks are called.
#pragma once

#include <functional>

#include "core/broker/partitions/leader_router.h"

namespace ottla {

class GroupCoordinators;

struct LoadedShareState {
  // UNKNOWN_TOPIC_OR_PARTITION means that the group has no state for the partition. FENCED_LEADER_EPOCH means that a
  // newer leader has loaded the state.
  ErrorCode error = ErrorCode::none;
  ShareToken token = kNoShareToken;
  ShareSnapshot snapshot{};
};

class ShareStateRouter {
 public:
  // All arguments must outlive this object.
  ShareStateRouter(const BrokerState& broker, LeaderRouter& router, GroupCoordinators& groups);

  // Loads a share-partition's state, and fences every earlier load. The callback gets the state once the fencing is
  // committed.
  void load(const SharePartitionKey& key, LeaderEpoch leader_epoch, std::function<void(LoadedShareState)> loaded);
  // Saves a snapshot, and returns its encoded size. The callback reports success once the snapshot is committed, or
  // FENCED_STATE_EPOCH if the token is no longer valid. The sequence starts at 1 after a load, and increases with each
  // save.
  size_t save(const SharePartitionKey& key, ShareToken token, int64_t sequence, const ShareSnapshot& snapshot,
              std::function<void(ErrorCode)> saved);

 private:
  void add(ShareStateRequest::Operation operation, LeaderRouter::Callback callback);

  const BrokerState& broker_;
  LeaderRouter& router_;
};

}  // namespace ottla
