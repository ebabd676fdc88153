#include "core/broker/shares/share_state_router.h"

#include <utility>

#include "core/broker/groups/group_coordinators.h"
#include "core/foundation/model/limits/peers.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

class ShareStateReply final : public Reply {
 public:
  ShareStateReply(size_t count, LeaderRouter::Responder respond) : outcomes(count), respond_(std::move(respond)) {}
  void send() override { respond_({std::move(outcomes)}); }
  void refuse(ErrorCode error) override {
    outcomes.assign(outcomes.size(), {error});
    send();
  }

  std::vector<LeaderResponse::Outcome> outcomes;

 private:
  LeaderRouter::Responder respond_;
};

LeaderResponse::Outcome apply_share_operation(ShareOffsets& offsets, const ShareStateRequest::Operation& operation) {
  if (!operation.is_load())
    return {offsets.save(operation.key, operation.token, operation.sequence, operation.snapshot)};
  auto loaded = offsets.load(operation.key, operation.leader_epoch);
  if (!loaded.ok()) return {loaded.error()};
  return {ErrorCode::none, loaded->token, std::move(loaded->snapshot)};
}

// The response is sent when the loads and saves are committed.
void serve_share_state(GroupCoordinators& groups, const ShareStateRequest& request, LeaderRouter::Responder respond) {
  auto reply = std::make_unique<ShareStateReply>(request.operations.size(), std::move(respond));
  if (request.operations.empty()) return reply->send();
  const GroupCoordinators::Access access = groups.find(request.operations.front().key.group);
  if (access.error != ErrorCode::none) return reply->refuse(access.error);
  ShareOffsets& offsets = access.coordinator->share_offsets();
  for (size_t i = 0; i < request.operations.size(); ++i)
    reply->outcomes[i] = apply_share_operation(offsets, request.operations[i]);
  offsets.respond(std::move(reply));
}

}  // namespace

ShareStateRouter::ShareStateRouter(const BrokerState& broker, LeaderRouter& router, GroupCoordinators& groups)
    : broker_(broker), router_(router) {
  router.serve<ShareStateRequest>(std::bind_front(serve_share_state, std::ref(groups)));
}

void ShareStateRouter::load(const SharePartitionKey& key, LeaderEpoch leader_epoch,
                            std::function<void(LoadedShareState)> loaded) {
  add({.key = key, .leader_epoch = leader_epoch}, [loaded = std::move(loaded)](const LeaderResponse::Outcome& outcome) {
    if (outcome.error != ErrorCode::none) return loaded({.error = outcome.error});
    std::optional<ShareSnapshot> snapshot = decode_share_snapshot(outcome.snapshot);
    if (!snapshot) return loaded({.error = ErrorCode::corrupt_message});
    loaded({.token = outcome.token, .snapshot = std::move(*snapshot)});
  });
}

size_t ShareStateRouter::save(const SharePartitionKey& key, ShareToken token, int64_t sequence,
                              const ShareSnapshot& snapshot, std::function<void(ErrorCode)> saved) {
  OTTLA_ASSERT(token != kNoShareToken);
  std::string encoded = encode_share_snapshot(snapshot);
  const size_t size = encoded.size();
  add({.key = key, .token = token, .sequence = sequence, .snapshot = std::move(encoded)},
      [saved = std::move(saved)](const LeaderResponse::Outcome& outcome) { saved(outcome.error); });
  return size;
}

// Each request goes to a single partition of __consumer_offsets, so a coordinator that cannot commit delays no other.
void ShareStateRouter::add(ShareStateRequest::Operation operation, LeaderRouter::Callback callback) {
  LeaderRouter::Request wanted{.what = ShareStateRequest()};
  if (const TopicImage* topic = broker_.image->find_topic(kOffsetsTopic)) {
    wanted.topic = topic->id;
    wanted.partition = coordinating_partition(operation.key.group, topic->partitions.size());
  }
  LeaderRouter::Request* open = router_.find_unsent<ShareStateRequest>(wanted.topic, wanted.partition);
  const bool has_room = open != nullptr && open->callbacks.size() < limits::kPeerPartitionsMax;
  LeaderRouter::Request& request = has_room ? *open : router_.add(std::move(wanted));
  std::get<ShareStateRequest>(request.what).operations.push_back(std::move(operation));
  request.callbacks.push_back(std::move(callback));
}

}  // namespace ottla
