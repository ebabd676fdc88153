// Requests for the coordinators of groups. They wait while a coordinator is loading, and the response may come long
// after the handler has returned.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "core/broker/api/ready_wait.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/coordinators/group_coordinators.h"
#include "core/broker/services.h"

namespace ottla {

// How long a request waits for a load before its client gets a retriable error.
inline constexpr Duration kGroupLoadWait = Duration::from_s(5);

// Refuses every item of the request, in the API's own form.
template <class M>
using GroupErrorResponder = void (*)(RequestContext& context, const M& request, ErrorCode error);

// For a response that has one error code for the whole request.
template <class M, class Response>
void refuse_whole(RequestContext& context, const M&, ErrorCode error) {
  Response response;
  response.error_code = static_cast<int16_t>(error);
  context.respond(response);
}

// The host has a slash in front, as Java writes an address. Kafka's tools show it, and programs parse it.
inline GroupClient group_client(RequestContext& context) {
  const std::string_view address = context.client_host();
  const std::span<char> host = context.arena().array<char>(address.size() + 1);
  host[0] = '/';
  std::ranges::copy(address, host.begin() + 1);
  return {context.client_id(), {host.data(), host.size()}};
}

template <class M>
class RequestReply final : public GroupReply {
 public:
  RequestReply(const Services& services, RequestContextPtr context, const M& request,
               GroupErrorResponder<M> refuse_request)
      : services_(services), context_(std::move(context)), request_(request), refuse_request_(refuse_request) {}

  [[nodiscard]] wire::Version version() const override { return context_->version(); }
  wire::Arena& arena() override { return context_->arena(); }
  [[nodiscard]] bool is_topic_authorized(TopicUse use, std::string_view topic) const override {
    const RequestAuthorizer auth(services_, *context_);
    if (use == TopicUse::pattern) return auth.is_describe_authorized(ResourceType::topic, topic);
    return auth.topic(use == TopicUse::offsets ? AclOperation::read : AclOperation::describe, topic);
  }
  using GroupReply::prepare;
  void prepare(const wire::Message& message, const void* response) override {
    BytesBuffer body;
    std::vector<int16_t> errors;
    encodable_ = wire::encode(message, response, context_->version(), body, nullptr, &errors).ok();
    has_errors_ = !errors.empty();
    body_ = BytesView::of(arena().copy(body.view().text()).view());
  }
  void send() override {
    if (encodable_) return context_->respond_with_body(Bytes::copy_of(body_), has_errors_);
    context_->close_connection("a response that the request's version cannot express");
  }
  void refuse(ErrorCode error) override { refuse_request_(*context_, request_, error); }
  [[nodiscard]] std::string user() const override { return context_->account_name(); }
  [[nodiscard]] std::string_view owner() const override { return context_->principal().known_name(); }

 private:
  const Services& services_;
  RequestContextPtr context_;
  const M& request_;  // in the request's arena
  GroupErrorResponder<M> refuse_request_;
  bool encodable_ = true;
  bool has_errors_ = false;
  BytesView body_;  // in the arena, so that the connection is charged while the response waits
};

// Parks the request until some load has ended, and then begins it again.
template <class M>
void wait_for_groups(Services& services, RequestContextPtr context, const M& request, RetryHandler<M> again) {
  const Instant deadline = context->received() + kGroupLoadWait;
  services.groups->wake_after_load(services.purgatory->park(
      std::make_unique<DelayedUntilLoaded<M>>(services, std::move(context), request, again), deadline, {}));
}

// Whether a request about these groups has to wait for a load.
inline bool is_any_loading(const RequestAuthorizer& auth, AclOperation operation,
                           const wire::Array<wire::String>& groups) {
  return std::ranges::any_of(
      groups, [&](const wire::String& id) { return auth.quiet().find_group(operation, id.view()).loading; });
}

// Offsets name their topic by its id, its name or both. A deleted topic may have left only its name.
template <class Topic>
bool is_offset_topic_authorized(const RequestAuthorizer& auth, AclOperation operation, const Topic& topic) {
  const TopicLookup found = auth.find_topic(operation, topic.topic_id);
  if (!found.allowed || found.image != nullptr || topic.name.empty()) return found.allowed;
  return auth.topic(operation, topic.name.view());
}

// For APIs about one group, `request.group_id`. `act` is called with its coordinator. The client must be authorized for
// `operation` on the group.
template <class M, AclOperation operation = AclOperation::read>
struct SingleGroupHandler {
  // `act` takes the coordinator, the request, its context and the reply, and then the services if it needs them.
  template <auto act, GroupErrorResponder<M> refuse>
  static void handle(Services& services, RequestContextPtr context, const M& request, bool last_attempt) {
    const GroupCoordinators::Access access =
        RequestAuthorizer(services, *context).find_group(operation, request.group_id.view());
    if (access.loading && !last_attempt) {
      return wait_for_groups<M>(services, std::move(context), request, &handle<act, refuse>);
    }
    if (access.error != ErrorCode::none) return refuse(*context, request, access.error);
    RequestContext& kept = *context;
    GroupReplyPtr reply = std::make_unique<RequestReply<M>>(services, std::move(context), request, refuse);
    if constexpr (std::is_invocable_v<decltype(act), GroupCoordinator&, const M&, RequestContext&, GroupReplyPtr>) {
      act(*access.coordinator, request, kept, std::move(reply));
    } else {
      act(*access.coordinator, request, kept, std::move(reply), services);
    }
  }
};

}  // namespace ottla
