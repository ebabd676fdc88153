// Carries the requests of share-partitions' leaders: loads and saves to the group's coordinator, and dead letters to
// the leader of their partition. What concerns only this node is a direct call. The loads and saves of one turn share
// messages.
//
// A request is repeated, also at a new coordinator or leader, until it succeeds, is refused, or has taken
// offsets.commit.timeout.ms. After REQUEST_TIMED_OUT it may or may not have taken effect.
//
// Each callback is called once, from tick(), and may call the router. None is called when the broker is destroyed.
#pragma once

#include <functional>

#include "core/broker/peers/peer_message.h"
#include "core/broker/services.h"

namespace ottla {

struct LoadedShareState {
  // UNKNOWN_TOPIC_OR_PARTITION: the group has no such state. FENCED_LEADER_EPOCH: a newer leader has loaded it.
  ErrorCode error = ErrorCode::none;
  ShareToken token = kNoShareToken;
  ShareSnapshot snapshot{};
};

class ShareRouter {
 public:
  using LoadCallback = std::function<void(LoadedShareState)>;
  using WriteCallback = std::function<void(ErrorCode)>;

  // The services outlive the router and must be complete before the first call.
  explicit ShareRouter(Services& services) : services_(services) {}

  // Fences every earlier load, and returns the state when that is committed.
  void load(const SharePartitionKey& key, LeaderEpoch leader_epoch, LoadCallback loaded);
  // Succeeds when the snapshot is committed. The sequence starts at 1 after a load and rises with each save.
  // FENCED_STATE_EPOCH: the token is void. Returns the size of the encoded snapshot.
  size_t save(const SharePartitionKey& key, ShareToken token, int64_t sequence, const ShareSnapshot& snapshot,
              WriteCallback saved);
  // Succeeds when the batch is committed, as with acks=all. It may be written more than once. The caller has checked
  // that the topic takes dead letters. The errors are those of Produce.
  void write_dead_letters(TopicId topic, PartitionIndex partition, Bytes batch, WriteCallback written);

 private:
  [[maybe_unused]] Services& services_;
};

}  // namespace ottla
