#include "core/broker/control/controller_router.h"

#include <algorithm>

#include "core/foundation/model/limit_report.h"

namespace ottla {
namespace {

// A request is retried after this delay when it gets NOT_CONTROLLER, because the receiver may only just have been
// elected.
constexpr Duration kRetryDelay = Duration::from_ms(20);
// A broker's own requests to the controller are safe to retry, so they have a short timeout.
constexpr Duration kInternalTimeout = Duration::from_s(2);
// A request waits this long for a controller that has been replaced. If that controller still runs, it responds at once
// and says whether the request is safe to retry.
constexpr Duration kReplacedControllerWait = Duration::from_s(1);

Duration timeout_of(const ControllerRequest& request) {
  const auto* forwarded = std::get_if<ForwardedRequest>(&request.what);
  return forwarded == nullptr ? kInternalTimeout : Duration::from_ms(forwarded->timeout_ms);
}

bool is_of_client(const ControllerRequest& request) { return std::holds_alternative<ForwardedRequest>(request.what); }

ControllerResponse lost_link() {
  return error_response(ErrorCode::request_timed_out,
                        "The connection to the controller was lost. The request may have taken effect.");
}

}  // namespace

ControllerRouter::ControllerRouter(const Options& options, Instant now) : options_(options), now_(now) {
  options_.peers->serve<ControllerRequest>(
      [this](const Requester& requester, ControllerRequest request) { serve(requester, std::move(request)); });
  options_.peers->serve<ControllerResponse>([this](const Requester& controller, const ControllerResponse&) {
    if (controller.correlation_id == 0) on_controller_stopping(controller);
  });
}

BrokerId ControllerRouter::controller() const {
  const BrokerId leader = options_.single_node ? options_.self : options_.controller->leader();
  return leader == options_.self && !options_.controller->is_active() ? kNoBroker : leader;
}

void ControllerRouter::tick(Instant now) {
  now_ = now;
  for (auto at = pending_.begin(); at != pending_.end();) {
    const auto& [id, pending] = *at++;
    if (std::min(pending.deadline, pending.attempt_deadline) > now) continue;
    if (pending.sent_to == kNoBroker) {
      complete_request(id, error_response(ErrorCode::not_controller, "No controller was found in time."));
    } else {
      complete_request(id, error_response(ErrorCode::request_timed_out, "The controller did not answer in time."));
    }
  }
}

// A request that waits for a controller to be elected needs no retry deadline, because the election wakes the event
// loop.
Instant ControllerRouter::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [id, pending] : pending_) {
    const bool is_held = pending.sent_to == kNoBroker && pending.next_try > now_;
    next = std::min(next, std::min(pending.deadline, is_held ? pending.next_try : pending.attempt_deadline));
  }
  return next;
}

ControllerRequestId ControllerRouter::send(ControllerRequest request) {
  if (options_.single_node) return options_.controller->send(std::move(request));
  const uint64_t id = ++last_id_;
  if (pending_.size() >= waiting_max(request)) {
    if (options_.sink != nullptr) report_limit(*options_.sink, Limit::controller_requests);
    replies_.push_back({ControllerRequestId(id), error_response(ErrorCode::request_timed_out,
                                                                "Too many requests are waiting for the controller.")});
  } else {
    const Instant deadline = now_ + timeout_of(request);
    pending_.emplace(id, PendingRequest{.request = std::move(request), .deadline = deadline, .next_try = now_});
  }
  return ControllerRequestId(id);
}

bool ControllerRouter::turn() {
  if (pending_.empty()) return false;
  const BrokerId controller_now = controller();
  if (controller_now == kNoBroker) return false;
  bool sent_locally = false;
  for (auto& [id, pending] : pending_) {
    const bool sent_to_previous_controller =
        pending.sent_to != kNoBroker && pending.sent_to != controller_now && pending.sent_to != options_.self;
    if (sent_to_previous_controller && !is_of_client(pending.request)) {
      options_.peers->cancel(pending.attempt);
      pending.sent_to = kNoBroker;
      pending.deadline = now_ + kInternalTimeout;
    } else if (sent_to_previous_controller) {
      pending.attempt_deadline = std::min(pending.attempt_deadline, now_ + kReplacedControllerWait);
    }
    if (pending.sent_to != kNoBroker || pending.next_try > now_) continue;
    if (is_of_client(pending.request) && options_.controller->epoch() == stopped_epoch_) continue;
    send_to(controller_now, id, pending);
    sent_locally |= controller_now == options_.self;
  }
  return sent_locally;
}

void ControllerRouter::send_to(BrokerId controller, uint64_t id, PendingRequest& pending) {
  pending.sent_to = controller;
  if (controller == options_.self) {
    senders_[options_.controller->send(pending.request)] = {{.node = options_.self, .correlation_id = id},
                                                            is_of_client(pending.request)};
    return;
  }
  const auto done = [this, id](PeerRequests::Outcome<ControllerResponse> outcome) {
    if (outcome.ok()) return take(id, std::move(*outcome));
    // tick() completes a request that has timed out.
    if (outcome.error() == PeerFailure::timeout) return;
    PendingRequest& lost = pending_.at(id);
    lost.may_be_done = is_of_client(lost.request);
    take(id, lost.may_be_done ? error_response(ErrorCode::not_controller, "") : lost_link());
  };
  pending.attempt = options_.peers->send<ControllerResponse>(
      controller,
      {.timeout = pending.deadline - now_, .quorum_epoch = options_.controller->epoch(), .what = pending.request},
      done);
}

void ControllerRouter::serve(const Requester& requester, ControllerRequest request) {
  if (requester.quorum_epoch != kNoLeaderEpoch && requester.quorum_epoch != options_.controller->epoch()) {
    return options_.peers->respond(
        requester, error_response(ErrorCode::not_controller, "The request was for another controller."));
  }
  const bool is_client = is_of_client(request);
  if (is_client && is_stopping_)
    return options_.peers->respond(requester, error_response(ErrorCode::not_controller, "The controller is stopping."));
  senders_[options_.controller->send(std::move(request))] = {requester, is_client};
}

bool ControllerRouter::serves_a_client() const {
  return std::ranges::any_of(senders_, [](const auto& each) { return each.second.is_client; });
}

bool ControllerRouter::stop_serving() {
  is_stopping_ = true;
  stopped_epoch_ = options_.controller->epoch();
  if (serves_a_client()) return false;
  options_.peers->notify_requesters(
      {.quorum_epoch = stopped_epoch_, .what = error_response(ErrorCode::not_controller, "")});
  return true;
}

void ControllerRouter::on_controller_stopping(const Requester& controller) {
  stopped_epoch_ = std::max(stopped_epoch_, controller.quorum_epoch);
  for (auto& [id, pending] : pending_) {
    if (pending.sent_to != controller.node || !is_of_client(pending.request)) continue;
    options_.peers->cancel(pending.attempt);
    take(id, error_response(ErrorCode::not_controller, ""));
  }
}

void ControllerRouter::take(uint64_t id, ControllerResponse response) {
  if (response.error != ErrorCode::not_controller) return complete_request(id, std::move(response));
  PendingRequest& pending = pending_.at(id);
  pending.sent_to = kNoBroker;
  pending.attempt_deadline = Instant::never();
  pending.next_try = now_ + kRetryDelay;
}

void ControllerRouter::complete_request(uint64_t id, ControllerResponse response) {
  if (pending_.at(id).may_be_done && !response.has_written) response = lost_link();
  replies_.push_back({ControllerRequestId(id), std::move(response)});
  options_.peers->cancel(pending_.at(id).attempt);
  pending_.erase(id);
}

std::span<const ControllerReply> ControllerRouter::take_responses() {
  const std::span<const ControllerReply> decided = options_.controller->take_responses();
  if (options_.single_node) return decided;
  for (const ControllerReply& reply : decided) {
    const Requester sender = std::move(senders_.extract(reply.id).mapped().requester);
    if (sender.node != options_.self) {
      options_.peers->respond(sender, reply.response);
    } else if (pending_.contains(sender.correlation_id)) {
      take(sender.correlation_id, reply.response);
    }
  }
  returned_.clear();
  if (!replies_.empty()) std::swap(returned_, replies_);
  return returned_;
}

}  // namespace ottla
