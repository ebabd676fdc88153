// Requests for the coordinators of groups. They wait while a coordinator is loading, and the response may come long
// after the handler has returned.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "core/broker/api/ready_wait.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/groups/group_module.h"

namespace ottla {

// Refuses every item of a request, in the API's own response type.
template <class M>
using GroupErrorResponder = void (*)(RequestContext& context, const M& request, ErrorCode error);

// Refuses a request whose response has only a top-level error code.
template <class Response, class M>
void refuse_whole(RequestContext& context, const M&, ErrorCode error) {
  context.respond_with_error<Response>(error);
}

// The client's host gets a leading slash, as Java formats an address. Kafka's tools show that form, and programs parse
// it.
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
  const M& request_;
  GroupErrorResponder<M> refuse_request_;
  bool encodable_ = true;
  bool has_errors_ = false;
  // The body is kept in the request's arena, so that the connection is charged for it while the response waits.
  BytesView body_;
};

// Returns whether the coordinator of any of these groups is still loading.
inline bool is_any_loading(const RequestAuthorizer& auth, AclOperation operation,
                           const wire::Array<wire::String>& groups) {
  return std::ranges::any_of(
      groups, [&](const wire::String& id) { return auth.quiet().find_group(operation, id.view()).loading; });
}

// A committed offset names its topic by id, by name or by both. For a deleted topic only the name may be left.
template <class Topic>
bool is_offset_topic_authorized(const RequestAuthorizer& auth, AclOperation operation, const Topic& topic) {
  const TopicLookup found = auth.find_topic(operation, topic.topic_id);
  if (!found.allowed || found.image != nullptr || topic.name.empty()) return found.allowed;
  return auth.topic(operation, topic.name.view());
}

// Handles a request about one group, `request.group_id`. The client must be authorized for `operation` on the group.
// `act` is either a member function of GroupCoordinator that takes the request, optionally a GroupClient, and the
// reply, or a free function that also takes the request's context and the services.
template <class M, auto act, GroupErrorResponder<M> refuse, AclOperation operation = AclOperation::read>
void handle_for_group(Services& services, RequestContextPtr context, const M& request) {
  const GroupCoordinators::Access access =
      RequestAuthorizer(services, *context).find_group(operation, request.group_id.view());
  if (access.loading && context->may_retry())
    return wait_until_loaded<M>(services, services.groups->coordinators.shards(), std::move(context), request,
                                &handle_for_group<M, act, refuse, operation>);
  if (access.error != ErrorCode::none) return refuse(*context, request, access.error);
  RequestContext& kept = *context;
  GroupReplyPtr reply = std::make_unique<RequestReply<M>>(services, std::move(context), request, refuse);
  if constexpr (!std::is_member_function_pointer_v<decltype(act)>) {
    act(*access.coordinator, request, kept, std::move(reply), services);
  } else if constexpr (std::is_invocable_v<decltype(act), GroupCoordinator&, const M&, GroupReplyPtr>) {
    (access.coordinator->*act)(request, std::move(reply));
  } else {
    (access.coordinator->*act)(request, group_client(kept), std::move(reply));
  }
}

}  // namespace ottla
