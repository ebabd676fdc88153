#include "cluster/server/faults/requests/exchange.h"

#include <algorithm>
#include <utility>

#include "cluster/server/faults/requests/injected_errors.h"
#include "cluster/server/faults/requests/messages.h"
#include "core/broker/api/services.h"
#include "core/protocol/wire/throttle_time.h"

namespace ottla::intercept {

Exchange::Exchange(Services& services, RequestPool& pool, RequestLog& log, Request request, std::vector<RulePtr> faults)
    : services_(services),
      pool_(pool),
      log_(log),
      request_(std::move(request)),
      client_(*request_.context),
      faults_(std::move(faults)),
      has_errors_(std::ranges::any_of(request_.targets, &Target::has_failed)),
      needs_connection_(client_.authenticator() != nullptr || request_.api_key() == kShareFetch),
      ends_connection_(std::ranges::any_of(faults_, &Rule::disconnects) ||
                       (has_errors_ && !request_.expects_response())),
      stage_began_(services.now) {
  if (log.is_enabled()) log_number_ = log.add(request_, services.self, services.wall, faults_);
}

Exchange::~Exchange() { log_loss(); }

void Exchange::enter(Stage stage) {
  stage_ = stage;
  stage_began_ = services_.now;
}

Duration Exchange::length_of(Stage stage) const {
  Duration length;
  for (const RulePtr& fault : faults_) {
    if (fault->is_removed) continue;
    if (stage == Stage::throttling) length = std::max(length, fault->throttle);
    if (stage == (fault->is_applied ? Stage::response_held : Stage::request_held)) length = length + fault->delay;
  }
  return length;
}

Instant Exchange::due() const {
  return stage_ == Stage::handled || stage_ == Stage::done ? Instant::never() : stage_began_ + length_of(stage_);
}

bool Exchange::blocks_connection() const {
  return holds_request() || stage_ == Stage::throttling || is_muting_ || ends_connection_;
}

bool Exchange::is_done() const { return stage_ == Stage::done || (!open() && !holds_request() && !is_muting_); }

void Exchange::step() {
  if (stage_ == Stage::request_held) return handle();
  if (stage_ == Stage::response_held) return send_response();
  enter(Stage::done);
}

void Exchange::handle() {
  const auto loses_request = [](const RulePtr& fault) { return fault->disconnects && !fault->is_applied; };
  if (std::ranges::any_of(faults_, loses_request) || (needs_connection_ && !open())) return close("a fault");
  note_rejected_batches(request_, services_);
  if (!needs_handler(request_)) return hold_response();
  const Bytes frame = has_errors_ ? remove_failed_targets(request_) : client_.frame();
  RequestContextPtr context = pool_.take(shared_from_this(), frame, services_.now);
  if (context == nullptr) return close("a request that cannot be encoded");
  enter(Stage::handled);
  was_handled_ = true;
  find_supported_api(request_.api_key())->handle(services_, std::move(context));
  restore_share_session(request_, services_);
}

void Exchange::respond(RequestContext& context, const OutgoingResponse& response) {
  context.unmute_connection();
  response_ = copy_response(client_, response);
  slices_.assign(response.slices.begin(), response.slices.end());
  body_.assign(response.body.begin(), response.body.end());
  hold_response();
}

void Exchange::hold_response() {
  if (has_errors_) response_ = add_errors(request_, response_, slices_);
  enter(Stage::response_held);
  if (due() <= services_.now) send_response();
}

void Exchange::send_response() {
  if (ends_connection_) return close("a fault");
  const wire::Message& message = client_.api().response();
  const auto throttle_ms = static_cast<int32_t>(length_of(Stage::throttling).ms());
  enter(throttle_ms > 0 ? Stage::throttling : Stage::done);
  if (!request_.expects_response()) {
    log_outcome(Outcome::unacknowledged);
    return client_.finish_without_response();
  }
  if (throttle_ms > 0 && response_ != nullptr)
    wire::set_value(wire::throttle_time_field(message, client_.version())->in(response_), throttle_ms);
  open() ? log_outcome(Outcome::answered) : log_loss();
  response_ != nullptr ? client_.respond(message, response_, slices_) : client_.respond_with_body(body_);
  slices_.clear();
}

void Exchange::close(std::string_view reason) {
  ends_connection_ = true;
  enter(Stage::done);
  log_loss();
  client_.close_connection(reason);
}

void Exchange::mute(RequestContext&) {
  is_muting_ = true;
  client_.mute_connection();
}

void Exchange::unmute(RequestContext&) {
  is_muting_ = false;
  client_.unmute_connection();
}

void Exchange::log_outcome(Outcome outcome) {
  if (!log_number_) return;
  log_.complete(*log_number_, request_, response_, outcome, services_.now - client_.received());
  log_number_.reset();
}

}  // namespace ottla::intercept
