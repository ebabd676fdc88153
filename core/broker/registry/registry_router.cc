#include "core/broker/registry/registry_router.h"

#include "core/broker/api/internal_topics.h"
#include "core/model/topic_name.h"

namespace ottla {
namespace {

class DelayedSchemasTopic final : public Parked {
 public:
  explicit DelayedSchemasTopic(std::function<void(bool)> callback) : callback_(std::move(callback)) {}
  bool wake(Wake, LogNumber) override {
    callback_(false);
    return true;
  }
  bool on_response(const ControllerResponse& response) override {
    callback_(response.error == ErrorCode::none);
    return true;
  }

 private:
  const std::function<void(bool)> callback_;
};

}  // namespace

// --- The topic

const PartitionImage* RegistryRouter::partition() const {
  const TopicImage* topic = services_.image->find_topic(kSchemasTopic);
  return topic == nullptr ? nullptr : topic->find(PartitionIndex(0));
}

void RegistryRouter::create_topic() {
  if (is_creating_ || !can_create_internal_topic(services_, kSchemasTopic)) return;
  is_creating_ = true;
  ask_controller(false, kInternalTopicWait, [this](bool) { is_creating_ = false; });
}

// The request changes nothing. Its response waits until this node has the image that the controller decided on.
void RegistryRouter::confirm_topic(Duration timeout, std::function<void(bool)> callback) {
  ask_controller(true, timeout, std::move(callback));
}

void RegistryRouter::ask_controller(bool validate_only, Duration timeout, std::function<void(bool)> callback) {
  services_.parking->send_to_controller(
      {make_internal_topic_request(services_, "schema-registry", kSchemasTopic, validate_only)},
      std::make_unique<DelayedSchemasTopic>(std::move(callback)), services_.now + timeout);
}

// --- Requests

uint64_t RegistryRouter::send(decltype(RegistryRequest::what) what, Duration timeout, Callback callback) {
  const PartitionImage* image = partition();
  if (image == nullptr || image->leader == kNoBroker) return 0;
  const uint64_t id = ++last_correlation_id_;
  pending_.emplace(id, PendingRequest{image->leader, std::move(callback)});
  post(image->leader,
       {.correlation_id = id, .timeout = timeout, .what = RegistryRequest{image->leader_epoch, std::move(what)}});
  return id;
}

void RegistryRouter::withdraw(uint64_t id) {
  if (const auto pending = pending_.extract(id))
    post(pending.mapped().sent_to, {.correlation_id = id, .timeout = Duration::from_s(0), .what = RegistryRequest{}});
}

void RegistryRouter::respond(BrokerId to, uint64_t correlation_id, RegistryResponse response) {
  post(to, {.correlation_id = correlation_id, .what = std::move(response)});
}

void RegistryRouter::post(BrokerId to, PeerMessage message) {
  (to == services_.self ? local_ : outgoing_).push_back({.to = to, .message = std::move(message)});
}

void RegistryRouter::on_response(BrokerId from, uint64_t correlation_id, RegistryResponse response) {
  const auto found = pending_.find(correlation_id);
  if (found == pending_.end() || found->second.sent_to != from) return;
  pending_.extract(found).mapped().callback(std::move(response));
}

void RegistryRouter::give_up(const std::function<bool(const PendingRequest&)>& is_lost) {
  std::vector<std::pair<BrokerId, uint64_t>> lost;
  for (const auto& [id, pending] : pending_) {
    if (is_lost(pending)) lost.emplace_back(pending.sent_to, id);
  }
  for (const auto& [node, id] : lost) on_response(node, id, {.error = ErrorCode::request_timed_out});
}

// The old leader may be paused, and would never respond.
void RegistryRouter::on_leader_changed() {
  give_up([](const PendingRequest&) { return true; });
}

// What has not been sent yet would go by the next link, although its request has ended.
void RegistryRouter::peer_closed(BrokerId peer) {
  std::erase_if(outgoing_, [&](const PeerEnvelope& envelope) { return envelope.to == peer; });
  give_up([&](const PendingRequest& pending) { return pending.sent_to == peer; });
}

void RegistryRouter::collect(std::vector<PeerEnvelope>& messages) {
  std::move(outgoing_.begin(), outgoing_.end(), std::back_inserter(messages));
  outgoing_.clear();
}

}  // namespace ottla
