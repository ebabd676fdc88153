#include "core/broker/peers/controller_router.h"

#include <algorithm>

#include "core/model/limit_report.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

// The backoff after NOT_CONTROLLER. The node may just have been elected.
constexpr Duration kRetryDelay = Duration::from_ms(20);
// A broker's own requests are safe to retry, so it need not wait long for a response that may be lost.
constexpr Duration kInternalTimeout = Duration::from_s(2);

Duration timeout_of(const ControllerRequest& request) {
  const auto* forwarded = std::get_if<ForwardedRequest>(&request.what);
  return forwarded == nullptr ? kInternalTimeout : Duration::from_ms(forwarded->timeout_ms);
}

bool matches_quorum_epoch(const PeerMessage& message, LeaderEpoch epoch) {
  return message.quorum_epoch == kNoLeaderEpoch || message.quorum_epoch == epoch;
}

ControllerResponse refusal(ErrorCode error, std::string_view why) {
  ControllerResponse response;
  response.error = error;
  response.message = why;
  return response;
}

}  // namespace

BrokerId ControllerRouter::controller() const {
  const BrokerId leader = options_.single_node ? options_.self : options_.controller->leader();
  return leader == options_.self && !options_.controller->is_active() ? kNoBroker : leader;
}

void ControllerRouter::tick(Instant now) {
  now_ = now;
  for (auto at = pending_.begin(); at != pending_.end();) {
    const auto& [correlation_id, pending] = *at++;
    if (pending.deadline > now) continue;
    if (pending.sent_to == kNoBroker) {
      complete_request(correlation_id, refusal(ErrorCode::not_controller, "No controller was found in time."));
    } else {
      complete_request(correlation_id, refusal(ErrorCode::request_timed_out, "The controller did not answer in time."));
    }
  }
}

// A request without a backoff waits for a leader, and that comes with a turn of its own.
Instant ControllerRouter::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [correlation_id, pending] : pending_) {
    const bool is_held = pending.sent_to == kNoBroker && pending.next_try > now_;
    next = std::min(next, is_held ? std::min(pending.next_try, pending.deadline) : pending.deadline);
  }
  return next;
}

ControllerRequestId ControllerRouter::send(ControllerRequest request) {
  if (options_.single_node) return options_.controller->send(std::move(request));
  const uint64_t correlation_id = ++last_correlation_id_;
  if (pending_.size() >= waiting_max(request)) {
    if (options_.sink != nullptr) report_limit(*options_.sink, Limit::controller_requests);
    replies_.push_back({ControllerRequestId(correlation_id),
                        refusal(ErrorCode::request_timed_out, "Too many requests wait for the controller.")});
  } else {
    const Instant deadline = now_ + timeout_of(request);
    pending_.emplace(correlation_id,
                     PendingRequest{.request = std::move(request), .deadline = deadline, .next_try = now_});
  }
  return ControllerRequestId(correlation_id);
}

bool ControllerRouter::turn() {
  if (pending_.empty()) return false;
  const BrokerId controller_now = controller();
  if (controller_now == kNoBroker) return false;
  bool sent_locally = false;
  for (auto& [correlation_id, pending] : pending_) {
    const bool sent_to_previous_controller =
        pending.sent_to != kNoBroker && pending.sent_to != controller_now && pending.sent_to != options_.self;
    if (sent_to_previous_controller && !std::holds_alternative<ForwardedRequest>(pending.request.what)) {
      pending.sent_to = kNoBroker;
      pending.deadline = now_ + kInternalTimeout;
    }
    if (pending.sent_to != kNoBroker || pending.next_try > now_) continue;
    pending.sent_to = controller_now;
    pending.sent_in = options_.controller->epoch();
    if (controller_now == options_.self) {
      senders_[options_.controller->send(pending.request)] = {.node = options_.self, .correlation_id = correlation_id};
      sent_locally = true;
    } else {
      outgoing_.push_back({.to = controller_now,
                           .message = {.correlation_id = correlation_id,
                                       .timeout = pending.deadline - now_,
                                       .quorum_epoch = pending.sent_in,
                                       .what = pending.request}});
    }
  }
  return sent_locally;
}

void ControllerRouter::receive(BrokerId from, PeerMessage message) {
  if (auto* request = std::get_if<ControllerRequest>(&message.what)) {
    if (!matches_quorum_epoch(message, options_.controller->epoch())) {
      const ControllerResponse no = refusal(ErrorCode::not_controller, "The request was for another controller.");
      return outgoing_.push_back(
          {.to = from,
           .message = {.correlation_id = message.correlation_id, .quorum_epoch = message.quorum_epoch, .what = no}});
    }
    senders_[options_.controller->send(std::move(*request))] = {
        .node = from, .correlation_id = message.correlation_id, .epoch = message.quorum_epoch};
  } else if (auto* response = std::get_if<ControllerResponse>(&message.what)) {
    const auto found = pending_.find(message.correlation_id);
    if (found == pending_.end() || found->second.sent_to != from) return;
    if (matches_quorum_epoch(message, found->second.sent_in)) take(message.correlation_id, std::move(*response));
  }
}

// The node forgets its requests too, and may reuse their correlation ids after a restart.
void ControllerRouter::peer_closed(BrokerId peer) {
  std::erase_if(senders_, [&](const auto& each) { return each.second.node == peer; });
  for (auto at = pending_.begin(); at != pending_.end();) {
    const auto& [correlation_id, pending] = *at++;
    if (pending.sent_to != peer) continue;
    complete_request(correlation_id,
                     refusal(ErrorCode::request_timed_out,
                             "The connection to the controller was lost, and the request may be done."));
  }
}

void ControllerRouter::take(uint64_t correlation_id, ControllerResponse response) {
  if (response.error != ErrorCode::not_controller) return complete_request(correlation_id, std::move(response));
  PendingRequest& pending = pending_.at(correlation_id);
  pending.sent_to = kNoBroker;
  pending.next_try = now_ + kRetryDelay;
}

void ControllerRouter::complete_request(uint64_t correlation_id, ControllerResponse response) {
  replies_.push_back({ControllerRequestId(correlation_id), std::move(response)});
  pending_.erase(correlation_id);
}

std::span<const ControllerReply> ControllerRouter::take_responses() {
  const std::span<const ControllerReply> decided = options_.controller->take_responses();
  if (options_.single_node) return decided;
  for (const ControllerReply& reply : decided) {
    const auto found = senders_.find(reply.id);
    if (found == senders_.end()) continue;  // the link to the sender has closed
    const Sender sender = found->second;
    senders_.erase(found);
    if (sender.node != options_.self) {
      outgoing_.push_back(
          {.to = sender.node,
           .message = {.correlation_id = sender.correlation_id, .quorum_epoch = sender.epoch, .what = reply.response}});
    } else if (pending_.contains(sender.correlation_id)) {
      take(sender.correlation_id, reply.response);
    }
  }
  returned_.clear();
  std::swap(returned_, replies_);
  return returned_;
}

void ControllerRouter::collect(std::vector<PeerEnvelope>& messages) {
  std::move(outgoing_.begin(), outgoing_.end(), std::back_inserter(messages));
  outgoing_.clear();
}

}  // namespace ottla
