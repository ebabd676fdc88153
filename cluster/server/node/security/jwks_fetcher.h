// Fetches the keys of a token issuer from its URL: at the start, after each interval, and when a token has an unknown key.
//
// The request runs on a thread of its own, so a slow issuer holds up neither the loop nor the jobs. Only the clients with an
// unknown key wait for it. Anybody can present such a token, so two requests for them begin kUnknownKeyInterval apart at
// least. After a failure the last good keys stay, and the fetcher retries with a backoff.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/server/node/security/jwt_validator.h"
#include "cluster/transport/http/client.h"
#include "cluster/transport/net/loop.h"
#include "cluster/transport/net/thread.h"
#include "core/foundation/base/backoff.h"
#include "core/foundation/base/log_sink.h"

namespace ottla {

struct JwksEndpoint {
  HttpClient::Options http;
  std::string target;
  Duration interval;
  Duration backoff_min;
  Duration backoff_max;
};

class JwksFetcher final : private EventHandler {
 public:
  // Calls its argument in a turn of the broker.
  using InBroker = std::function<void(const std::function<void()>&)>;
  // The loop, the sink and the validator outlive this object.
  JwksFetcher(Loop& loop, LogSink& sink, std::string listener, JwksEndpoint endpoint, JwtValidator& validator,
              InBroker in_broker);
  ~JwksFetcher() override;

  [[nodiscard]] const std::string& listener() const { return listener_; }
  [[nodiscard]] Timestamp fetched_at() const { return fetched_at_; }  // 0: never
  [[nodiscard]] uint64_t failure_count() const { return failure_count_; }

 private:
  static constexpr Duration kUnknownKeyInterval = Duration::from_s(2);
  static constexpr Duration kRequestTimeout = Duration::from_s(10);
  static constexpr Duration kWaitMax = Duration::from_s(5);  // a client has 10 s to authenticate
  static constexpr size_t kResumedPerTurn = 4;               // each checks a signature
  using Keys = Result<std::vector<IssuerKey>, std::string>;
  struct Waiter {
    std::weak_ptr<SaslWaiter> exchange;
    Instant since;
  };

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return has_result_ || !ended_waits_.empty(); }
  [[nodiscard]] Instant next_deadline() const override;
  [[nodiscard]] Instant next_request() const;
  void add_waiter(std::weak_ptr<SaslWaiter> exchange);
  void begin_request(Instant now);
  Keys request();  // on the thread
  void take_result(Instant now);
  // Ends the wait of every waiter that began at or before `last`.
  void end_waits(Instant last, const std::string& result);
  void resume_some();

  Loop& loop_;
  LogSink& sink_;
  const std::string listener_;
  const JwksEndpoint endpoint_;
  JwtValidator& validator_;
  const InBroker in_broker_;
  HttpClient http_;
  std::vector<Waiter> waiters_;                                                // the oldest first
  std::deque<std::pair<std::weak_ptr<SaslWaiter>, std::string>> ended_waits_;  // with their results
  Instant begun_at_;                                                           // the last request
  Instant due_at_;                                                             // the next one, unless somebody waits
  Backoff backoff_;
  // The key ids and the error that were logged last.
  std::string key_ids_;
  std::string error_;
  Timestamp fetched_at_;
  uint64_t failure_count_ = 0;
  std::optional<Keys> result_;  // the thread writes it before has_result_
  std::atomic<bool> has_result_ = false;
  Thread thread_;  // joinable while a request is under way
};

}  // namespace ottla
