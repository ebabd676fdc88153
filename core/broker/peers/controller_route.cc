#include "core/broker/peers/controller_route.h"

#include <algorithm>

#include "core/model/limits.h"

namespace ottla {
namespace {

// How long to wait before a node that does not decide yet is asked again. It may just have been elected.
constexpr Duration kRetryDelay = Duration::from_ms(20);
// What a broker asks for itself it can ask again, so it need not wait long for an answer that may be lost.
constexpr Duration kOwnTimeout = Duration::from_s(2);

Duration timeout_of(const ControllerRequest& request) {
  const auto* forwarded = std::get_if<ForwardedRequest>(&request.what);
  return forwarded == nullptr ? kOwnTimeout : Duration::from_ms(forwarded->timeout_ms);
}

bool is_for(const PeerMessage& message, LeaderEpoch epoch) {
  return message.quorum_epoch == kNoLeaderEpoch || message.quorum_epoch == epoch;
}

ControllerResponse refusal(ErrorCode error, std::string_view why) {
  ControllerResponse response;
  response.error = error;
  response.message = why;
  return response;
}

}  // namespace

BrokerId ControllerRoute::controller() const {
  const BrokerId leader = options_.alone ? options_.self : options_.controller->leader();
  return leader == options_.self && !options_.controller->leads() ? kNoBroker : leader;
}

void ControllerRoute::tick(Instant now) {
  now_ = now;
  for (auto at = questions_.begin(); at != questions_.end();) {
    const auto& [number, question] = *at++;
    if (question.deadline > now) continue;
    if (question.asked == kNoBroker) {
      take_final(number, refusal(ErrorCode::not_controller, "No controller was found in time."));
    } else {
      take_final(number, refusal(ErrorCode::request_timed_out, "The controller did not answer in time."));
    }
  }
}

// A question that nothing holds back waits for a leader, and that comes with a turn of its own.
Instant ControllerRoute::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [number, question] : questions_) {
    const bool is_held = question.asked == kNoBroker && question.next_try > now_;
    next = std::min(next, is_held ? std::min(question.next_try, question.deadline) : question.deadline);
  }
  return next;
}

ControllerRequestId ControllerRoute::send(ControllerRequest request) {
  if (options_.alone) return options_.controller->send(std::move(request));
  const uint64_t number = ++last_question_;
  if (questions_.size() >= limits::kControllerRequestsMax) {
    answers_.push_back({ControllerRequestId(number),
                        refusal(ErrorCode::request_timed_out, "Too many requests wait for the controller.")});
  } else {
    const Instant deadline = now_ + timeout_of(request);
    questions_.emplace(number, Question{.request = std::move(request), .deadline = deadline, .next_try = now_});
  }
  return ControllerRequestId(number);
}

bool ControllerRoute::turn() {
  if (questions_.empty()) return false;
  const BrokerId controller_now = controller();
  if (controller_now == kNoBroker) return false;
  bool asked_here = false;
  for (auto& [number, question] : questions_) {
    const bool waits_for_former =
        question.asked != kNoBroker && question.asked != controller_now && question.asked != options_.self;
    if (waits_for_former && !std::holds_alternative<ForwardedRequest>(question.request.what)) {
      question.asked = kNoBroker;
      question.deadline = now_ + kOwnTimeout;
    }
    if (question.asked != kNoBroker || question.next_try > now_) continue;
    question.asked = controller_now;
    question.asked_in = options_.controller->epoch();
    if (controller_now == options_.self) {
      askers_[options_.controller->send(question.request)] = {.node = options_.self, .question = number};
      asked_here = true;
    } else {
      outgoing_.push_back({.to = controller_now,
                           .message = {.question = number,
                                       .timeout = question.deadline - now_,
                                       .quorum_epoch = question.asked_in,
                                       .what = question.request}});
    }
  }
  return asked_here;
}

void ControllerRoute::receive(BrokerId from, PeerMessage message) {
  if (auto* request = std::get_if<ControllerRequest>(&message.what)) {
    if (!is_for(message, options_.controller->epoch())) {
      const ControllerResponse no = refusal(ErrorCode::not_controller, "The question was for another controller.");
      return outgoing_.push_back(
          {.to = from, .message = {.question = message.question, .quorum_epoch = message.quorum_epoch, .what = no}});
    }
    askers_[options_.controller->send(std::move(*request))] = {
        .node = from, .question = message.question, .epoch = message.quorum_epoch};
  } else if (auto* response = std::get_if<ControllerResponse>(&message.what)) {
    const auto found = questions_.find(message.question);
    if (found == questions_.end() || found->second.asked != from) return;
    if (is_for(message, found->second.asked_in)) take(message.question, std::move(*response));
  }
}

// The node forgets its questions too, and may use their numbers again after a restart.
void ControllerRoute::peer_closed(BrokerId peer) {
  std::erase_if(askers_, [&](const auto& each) { return each.second.node == peer; });
  for (auto at = questions_.begin(); at != questions_.end();) {
    const auto& [number, question] = *at++;
    if (question.asked != peer) continue;
    take_final(number, refusal(ErrorCode::request_timed_out,
                               "The connection to the controller was lost, and the request may be done."));
  }
}

void ControllerRoute::take(uint64_t number, ControllerResponse response) {
  if (response.error != ErrorCode::not_controller) return take_final(number, std::move(response));
  Question& question = questions_.at(number);
  question.asked = kNoBroker;
  question.next_try = now_ + kRetryDelay;
}

void ControllerRoute::take_final(uint64_t number, ControllerResponse response) {
  answers_.push_back({ControllerRequestId(number), std::move(response)});
  questions_.erase(number);
}

std::span<const ControllerReply> ControllerRoute::take_responses() {
  const std::span<const ControllerReply> decided = options_.controller->take_responses();
  if (options_.alone) return decided;
  for (const ControllerReply& answer : decided) {
    const auto found = askers_.find(answer.id);
    if (found == askers_.end()) continue;  // the link to the node that asked has ended
    const Asker asker = found->second;
    askers_.erase(found);
    if (asker.node != options_.self) {
      outgoing_.push_back(
          {.to = asker.node,
           .message = {.question = asker.question, .quorum_epoch = asker.epoch, .what = answer.response}});
    } else if (questions_.contains(asker.question)) {
      take(asker.question, answer.response);
    }
  }
  given_.clear();
  std::swap(given_, answers_);
  return given_;
}

void ControllerRoute::collect(std::vector<PeerEnvelope>& messages) {
  std::move(outgoing_.begin(), outgoing_.end(), std::back_inserter(messages));
  outgoing_.clear();
}

}  // namespace ottla
