#include "cluster/server/node/security/jwks_fetcher.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "core/foundation/model/quoted.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {

JwksFetcher::JwksFetcher(Loop& loop, LogSink& sink, std::string listener, JwksEndpoint endpoint,
                         JwtValidator& validator, InBroker in_broker)
    : loop_(loop),
      sink_(sink),
      listener_(std::move(listener)),
      endpoint_(std::move(endpoint)),
      validator_(validator),
      in_broker_(std::move(in_broker)),
      http_(endpoint_.http),
      due_at_(monotonic_now()) {
  validator_.on_unknown_key([this](std::weak_ptr<SaslWaiter> exchange) { add_waiter(std::move(exchange)); });
  loop_.add_handler(*this);
}

JwksFetcher::~JwksFetcher() {
  loop_.remove_handler(*this);
  validator_.on_unknown_key(nullptr);
  http_.cancel();
  thread_.join();
}

// Clients can leave and come back faster than their waits end.
void JwksFetcher::add_waiter(std::weak_ptr<SaslWaiter> exchange) {
  if (waiters_.size() == waiters_.capacity())
    std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.exchange.expired(); });
  waiters_.push_back({std::move(exchange), monotonic_now()});
}

Instant JwksFetcher::next_request() const {
  if (thread_.joinable()) return Instant::never();
  return waiters_.empty() ? due_at_ : std::min(due_at_, begun_at_ + kUnknownKeyInterval);
}

Instant JwksFetcher::next_deadline() const {
  return std::min(next_request(), waiters_.empty() ? Instant::never() : waiters_.front().since + kWaitMax);
}

void JwksFetcher::turn(Instant now) {
  if (has_result_) take_result(now);
  end_waits(now - kWaitMax, "the issuer did not send its keys in time");
  if (!ended_waits_.empty()) in_broker_([this] { resume_some(); });
  if (now >= next_request()) begin_request(monotonic_now());
}

void JwksFetcher::begin_request(Instant now) {
  begun_at_ = now;
  const auto finish = [this](Keys keys) {
    result_ = std::move(keys);
    has_result_ = true;
    loop_.wake();
  };
  try {
    thread_ = Thread([this, finish] { finish(request()); });
  } catch (const std::system_error& error) {
    finish(Failure(std::string("out of threads: ") + error.what()));
  }
}

JwksFetcher::Keys JwksFetcher::request() {
  const auto response = http_.send(
      {.method = "GET", .target = endpoint_.target, .headers = {{"accept", "application/json"}}}, kRequestTimeout);
  if (!response.ok()) return Failure(response.error().text);
  const std::string issuer = http_.url().text() + ": ";
  if (response->status != 200) return Failure(issuer + "it responded with status " + std::to_string(response->status));
  Keys keys = read_jwks(response->body);
  if (keys.ok() && !keys->empty()) return keys;
  return Failure(issuer + (keys.ok() ? "its key set is empty" : keys.error()));
}

void JwksFetcher::take_result(Instant now) {
  thread_.join();
  has_result_ = false;
  Keys keys = *std::exchange(result_, std::nullopt);
  if (!keys.ok()) {
    ++failure_count_;
    due_at_ = now + backoff_.next(endpoint_.backoff_min, endpoint_.backoff_max);
    if (std::exchange(error_, keys.error()) != keys.error())
      sink_.warn("cannot fetch the token issuer's keys, so the old ones stay in use",
                 {{"listener", listener_}, {"why", error_}});
    return end_waits(begun_at_, "the issuer's keys cannot be fetched: " + error_);
  }
  std::string ids;
  for (const IssuerKey& key : *keys) ids += (ids.empty() ? "" : " ") + ottla::quoted(key.id);
  const bool has_changed = std::exchange(key_ids_, ids) != ids;
  if (has_changed || !error_.empty())
    sink_.info("fetched the token issuer's keys", {{"listener", listener_}, {"keys", ids}});
  validator_.set_keys(std::move(*keys));
  error_.clear();
  backoff_.reset();
  due_at_ = now + endpoint_.interval;
  fetched_at_ = wall_now();
  // The issuer may have added a key since the request began. So unless the keys are new, later clients wait for the next.
  end_waits(has_changed ? Instant::never() : begun_at_, "");
}

void JwksFetcher::end_waits(Instant last, const std::string& result) {
  const auto end = std::ranges::find_if(waiters_, [last](const Waiter& waiter) { return waiter.since > last; });
  for (auto at = waiters_.begin(); at != end; ++at) ended_waits_.emplace_back(std::move(at->exchange), result);
  waiters_.erase(waiters_.begin(), end);
}

void JwksFetcher::resume_some() {
  for (size_t count = 0; count < kResumedPerTurn && !ended_waits_.empty(); ended_waits_.pop_front()) {
    const auto& [waiter, result] = ended_waits_.front();
    if (const auto exchange = waiter.lock()) exchange->resume(result), ++count;
  }
}

}  // namespace ottla
