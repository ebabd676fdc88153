#include "core/broker/registry/registry_router.h"

#include "core/broker/runtime/internal_topics.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {

// --- The topic

const PartitionImage* RegistryRouter::partition() const {
  return broker_.image->find_partition(kSchemasTopic, PartitionIndex(0));
}

void RegistryRouter::create_topic() {
  if (is_creating_ || !can_create_internal_topic(broker_, kSchemasTopic)) return;
  is_creating_ = true;
  ask_controller(false, kInternalTopicWait, [this](bool) { is_creating_ = false; });
}

// Asks the controller to create __schemas with validate-only set, which changes nothing. The response is delayed until
// this node has the metadata image on which the controller based it.
void RegistryRouter::confirm_topic(Duration timeout, std::function<void(bool)> callback) {
  ask_controller(true, timeout, std::move(callback));
}

void RegistryRouter::ask_controller(bool validate_only, Duration timeout, std::function<void(bool)> callback) {
  purgatory_.send_to_controller({make_internal_topic_request(broker_, "schema-registry", kSchemasTopic, validate_only)},
                                std::make_unique<DelayedInternalTopic>(std::move(callback)), broker_.now + timeout);
}

// --- Requests

uint64_t RegistryRouter::send(decltype(RegistryRequest::what) what, Duration timeout, Callback callback) {
  const PartitionImage* image = partition();
  if (image == nullptr || image->leader == kNoBroker) return 0;
  const auto id = std::make_shared<uint64_t>();
  *id = peers_.send<RegistryResponse>(
      image->leader, {.timeout = timeout, .what = RegistryRequest{image->leader_epoch, std::move(what)}},
      [this, id, callback = std::move(callback)](PeerRequests::Outcome<RegistryResponse> outcome) {
        pending_.erase(*id);
        if (outcome.ok()) return callback(std::move(*outcome));
        if (outcome.error() == PeerFailure::lost) callback({.error = ErrorCode::request_timed_out});
      });
  pending_.insert(*id);
  return *id;
}

void RegistryRouter::cancel(uint64_t id) {
  pending_.erase(id);
  peers_.cancel(id);
}

void RegistryRouter::withdraw(uint64_t id) {
  pending_.erase(id);
  peers_.withdraw(id, RegistryRequest());
}

// The pending requests are aborted, because the old leader may be paused and would never respond.
void RegistryRouter::on_leader_changed() {
  for (const uint64_t id : std::exchange(pending_, {})) peers_.abort(id);
}

}  // namespace ottla
