// Requests for the coordinators of groups. They wait while a coordinator is loading, and the answer may come long after
// the handler has returned.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "core/broker/coordinators/group_coordinators.h"
#include "core/broker/ready_wait.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/services.h"

namespace ottla {

// How long a request waits for a load before its client is told to ask again.
inline constexpr Duration kGroupLoadWait = Duration::from_s(5);

// Refuses everything that was asked, in the API's own form.
template <class M>
using RefuseGroup = void (*)(Request& request, const M& asked, ErrorCode error);

template <class M>
class RequestReply final : public GroupReply {
 public:
  RequestReply(const Services& services, RequestPtr request, const M& asked, RefuseGroup<M> say_no)
      : services_(services), request_(std::move(request)), asked_(asked), say_no_(say_no) {}

  [[nodiscard]] wire::Version version() const override { return request_->version(); }
  wire::Arena& arena() override { return request_->arena(); }
  [[nodiscard]] bool is_topic_authorized(TopicUse use, std::string_view topic) const override {
    const Rights rights(services_, *request_);
    if (use == TopicUse::pattern) return rights.sees(ResourceType::topic, topic);
    return rights.topic(use == TopicUse::offsets ? AclOperation::read : AclOperation::describe, topic);
  }
  using GroupReply::prepare;
  void prepare(const wire::Message& message, const void* response) override {
    BytesBuffer body;
    sayable_ = wire::encode(message, response, request_->version(), body).ok();
    body_ = body.freeze();
  }
  void send() override {
    if (sayable_) return request_->answer_body(body_);
    request_->close_connection("an answer that the request's version cannot express");
  }
  void refuse(ErrorCode error) override { say_no_(*request_, asked_, error); }

 private:
  const Services& services_;
  RequestPtr request_;
  const M& asked_;  // in the request's arena
  RefuseGroup<M> say_no_;
  bool sayable_ = true;
  Bytes body_;
};

// Parks the request until some load has ended, and then begins it again.
template <class M>
void wait_for_groups(Services& services, RequestPtr request, const M& asked, HandleAgain<M> again) {
  const Instant deadline = request->received() + kGroupLoadWait;
  services.groups->wake_after_load(services.parking->park(
      std::make_unique<WaitingForReady<M>>(services, std::move(request), asked, again), deadline, {}));
}

// Whether a request about these groups has to wait for a load.
inline bool is_any_loading(const Rights& rights, AclOperation operation, const wire::Array<wire::String>& groups) {
  return std::ranges::any_of(
      groups, [&](const wire::String& id) { return rights.quiet().find_group(operation, id.view()).loading; });
}

// Offsets name their topic by its id, its name or both. A deleted topic may have left only its name.
template <class Topic>
bool may_use_offsets(const Rights& rights, AclOperation operation, const Topic& topic) {
  const FoundTopic found = rights.find_topic(operation, topic.topic_id);
  if (!found.allowed || found.image != nullptr || topic.name.empty()) return found.allowed;
  return rights.topic(operation, topic.name.view());
}

// For APIs that ask about one group, `asked.group_id`. `act` is called with its coordinator. The client needs the right
// to do `operation` with the group.
template <class M, AclOperation operation = AclOperation::read>
struct OneGroup {
  using Act = void (*)(GroupCoordinator& coordinator, const M& asked, Request& request, GroupReplyPtr reply);

  template <Act act, RefuseGroup<M> refuse>
  static void handle(Services& services, RequestPtr request, const M& asked, bool last) {
    const GroupCoordinators::Access access = Rights(services, *request).find_group(operation, asked.group_id.view());
    if (access.loading && !last) {
      return wait_for_groups<M>(services, std::move(request), asked, &handle<act, refuse>);
    }
    if (access.error != ErrorCode::none) return refuse(*request, asked, access.error);
    Request& kept = *request;
    act(*access.coordinator, asked, kept,
        std::make_unique<RequestReply<M>>(services, std::move(request), asked, refuse));
  }
};

}  // namespace ottla
