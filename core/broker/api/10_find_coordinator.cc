// FindCoordinator, versions 0 to 6: the broker that coordinates a group or a transactional id. It is the leader of the
// partition of __consumer_offsets, or of __transaction_state, that the name hashes to. The topic is created by the
// first request.
//
// A share group is found like any other group. Only Kafka's brokers ask for a share coordinator. Ottla has none, so
// they get COORDINATOR_NOT_AVAILABLE.
#include "core/protocol/wire/messages/10_find_coordinator.h"

#include <algorithm>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/internal_topics.h"
#include "core/broker/api/request_steps.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::api::find_coordinator {
namespace {

using Request = wire::FindCoordinatorRequest;
using Response = wire::FindCoordinatorResponse;

constexpr wire::Version kBatchedKeysMinVersion = 4;
constexpr wire::Version kShareKeyMinVersion = 6;
constexpr int8_t kGroup = 0;
constexpr int8_t kTransaction = 1;
constexpr int8_t kShare = 2;
constexpr std::string_view kNone = "No coordinator is available.";

// Returns the internal topic for this key type, or an empty name if such keys have no coordinator.
std::string_view topic_of(int8_t key_type) {
  if (key_type == kGroup) return kOffsetsTopic;
  return key_type == kTransaction ? kTransactionStateTopic : std::string_view();
}

ErrorCode authorize(const RequestAuthorizer& auth, int8_t key_type, std::string_view key) {
  if (key_type == kGroup && !auth.group(AclOperation::describe, key)) return ErrorCode::group_authorization_failed;
  if (key_type == kTransaction && !auth.transactional_id(AclOperation::describe, key))
    return ErrorCode::transactional_id_authorization_failed;
  return ErrorCode::none;
}

Response::Coordinator find(const Services& services, RequestContext& context, const Request& request,
                           wire::String key) {
  Response::Coordinator result;
  result.key = key;
  result.node_id = -1;
  result.port = -1;
  const auto refuse = [&](ErrorCode error) {
    result.error_code = static_cast<int16_t>(error);
    const bool uses_default_message =
        error == ErrorCode::coordinator_not_available || error == ErrorCode::invalid_request;
    result.error_message = uses_default_message ? kNone : error_info(error).description;
    return result;
  };
  const bool known =
      request.key_type >= 0 &&
      (request.key_type < kShare || (request.key_type == kShare && context.version() >= kShareKeyMinVersion));
  if (!known) return refuse(ErrorCode::invalid_request);
  const ErrorCode error = authorize(RequestAuthorizer(services, context), request.key_type, key.view());
  if (error != ErrorCode::none) return refuse(error);
  const TopicImage* topic = find_internal_topic(services, topic_of(request.key_type));
  if (topic == nullptr) return refuse(ErrorCode::coordinator_not_available);
  const ClusterView view = ClusterView::of(services, context);
  const PartitionImage& partition = *topic->find(coordinating_partition(key.view(), topic->partitions.size()));
  if (view.may_be_stale(partition)) context.close_after_response();
  const ListenerImage* endpoint = view.endpoint(view.leader(partition));
  if (endpoint == nullptr) return refuse(ErrorCode::coordinator_not_available);
  result.node_id = partition.leader.value();
  // The host is copied, because the metadata image may change before the response is sent.
  result.host = context.arena().copy(endpoint->host);
  result.port = endpoint->port;
  result.error_message = wire::null;
  return result;
}

void respond_for_one_key(const Services& services, RequestContext& context, const Request& request) {
  const Response::Coordinator result = find(services, context, request, request.key);
  Response response;
  response.error_code = result.error_code;
  response.error_message = result.error_message;
  response.node_id = result.node_id;
  response.host = result.host;
  response.port = result.port;
  context.respond(response);
}

// Looks up one key per step.
class CoordinatorListing {
 public:
  CoordinatorListing(const Services& services, RequestContextPtr context, const Request& request)
      : services_(services), context_(std::move(context)), request_(request) {
    // The connection's next request waits until this response is built, so that large responses cannot pile up.
    context_->mute_connection();
  }

  [[nodiscard]] bool done() const { return count_ == results_.size(); }
  [[nodiscard]] bool abandoned() const { return !context_->open(); }
  int64_t step() {
    const wire::String key = request_.coordinator_keys[count_];
    results_[count_++] = find(services_, *context_, request_, key);
    return 1 + static_cast<int64_t>(key.size() / 512);
  }
  void finish(bool) {
    Response response;
    response.coordinators = results_;
    context_->respond(response);
  }

 private:
  const Services& services_;
  RequestContextPtr context_;
  const Request& request_;
  std::span<Response::Coordinator> results_ =
      context_->arena().array<Response::Coordinator>(request_.coordinator_keys.size());
  size_t count_ = 0;
};

// Returns whether the client is authorized for at least one of the keys in its request.
bool is_any_authorized(const RequestAuthorizer& auth, wire::Version version, const Request& request) {
  const auto allowed = [&](const wire::String& key) {
    return authorize(auth, request.key_type, key.view()) == ErrorCode::none;
  };
  return version < kBatchedKeysMinVersion ? allowed(request.key)
                                          : std::ranges::any_of(request.coordinator_keys, allowed);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::FindCoordinatorRequest& request) {
  const std::string_view topic = topic_of(request.key_type);
  if (context->may_retry() && !topic.empty() && find_internal_topic(services, topic) == nullptr &&
      is_any_authorized(RequestAuthorizer(services, *context), context->version(), request)) {
    return create_internal_topic<Request>(services, topic, std::move(context), request, &handle);
  }
  if (context->version() < kBatchedKeysMinVersion) return respond_for_one_key(services, *context, request);
  DelayedSteps<CoordinatorListing>::run(services, {services, std::move(context), request});
}

}  // namespace ottla::api::find_coordinator
