// Owns all client connections of a broker and the state that they share: the pools, the outputs of the current turn,
// and a list of the connections ordered by last activity.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "core/broker/connection/block_pool.h"
#include "core/broker/connection/connection.h"
#include "core/broker/connection/pending_authentications.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/log_rate_limiter.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/model/limits/connections.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/memory_budget.h"

namespace ottla {

class Metrics;

// Receives the requests that connections read. The broker's implementation passes them to the handlers in served.inc.
class RequestSink {
 public:
  virtual ~RequestSink() = default;
  // Returns null if the API is not served.
  [[nodiscard]] virtual const SupportedApi* find(int16_t key) const = 0;
  virtual void begin(const SupportedApi& api, RequestContextPtr context) = 0;
  // Reports the error codes of a response. If the handler has encoded the body itself, `body` is given instead, and may
  // contain errors.
  virtual void on_errors(RequestContext&, std::span<const int16_t> /*codes*/, std::span<const Bytes> /*body*/) {}
  // Called when a SASL authentication has succeeded or failed.
  virtual void on_login(const RequestOwner&, const SaslAuthenticator&, bool /*has_succeeded*/) {}
};

class Connections {
 public:
  // This is the default of request.timeout.ms, after which clients no longer expect a response.
  static constexpr Duration kHalfClosedMax = Duration::from_s(30);

  struct Options {
    size_t frame_size_max = limits::kFrameSizeMax;
    // If this is nullopt, connections may stay idle forever.
    std::optional<Duration> idle_max = Duration::from_ms(600'000);
    size_t unauthenticated_frame_size_max = limits::kUnauthenticatedFrameSizeMax;
    // After a failed authentication the broker waits this long before it responds and closes the connection.
    Duration failed_authentication_delay{};
    QuotaOptions quotas{};
    size_t memory_max = MemoryBudget().of(MemoryShare::connections);
  };

  // If `budget` is null, every request begins as soon as its connection allows.
  Connections(const Options& options, RequestSink& requests, LogSink& sink, Metrics* metrics,
              TurnBudget* budget = nullptr)
      : options_(options),
        requests_(requests),
        sink_(sink),
        metrics_(metrics),
        budget_(budget != nullptr ? *budget : unlimited_),
        quotas_(options.quotas, sink) {}
  ~Connections();
  Connections(const Connections&) = delete;
  Connections& operator=(const Connections&) = delete;

  // These functions implement the client_*() functions of Broker.
  void arrived(ConnectionId id, const std::string& host) { pending_.add(id, host, now_); }
  void opened(ConnectionId id, ListenerId listener, std::string host, Principal principal, bool requires_sasl = false,
              bool is_encrypted = false);
  // Closes a connection that has just opened, because its certificate names no user.
  void refuse(ConnectionId id, std::string_view user, std::string_view why);
  std::span<uint8_t> receive_buffer(ConnectionId id);
  void received(ConnectionId id, size_t size);
  void sent(ConnectionId id, size_t size);
  bool half_closed(ConnectionId id);
  void closed(ConnectionId id);

  // Closes connections that were idle for too long, and those whose authentication has failed. Ends throttles.
  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  // Sets whether requests may begin. All incoming requests wait until this is first called with true.
  void set_running(bool running);
  [[nodiscard]] bool is_running() const { return running_; }
  // Resumes the connections that were blocked by earlier requests. Returns true if a request has begun.
  bool run();
  // Resumes the connections that wait for the turn's budget. They begin one request each until the budget is used up
  // again. Users take turns, and so do the connections of each user.
  void admit_waiting();
  // Adds this turn's outputs to `effects`, along with the connections that the host must close, pause or resume.
  void collect(ConnectionEffects& effects);
  void close_all(std::string_view reason);
  // Closes the connections of the matching users, including connections that are still authenticating.
  void revoke_sessions(const std::function<bool(std::string_view user)>& matches);
  // Applies the quotas of a new metadata image. Raising or removing a quota shortens the throttles that it has caused.
  void apply_quotas(const MetadataDelta& delta);

  // Returns whether any connection needs attention in the next turn.
  [[nodiscard]] bool has_work() const { return !touched_.empty(); }

  // Returns whether any connection has closed or half-closed with requests in flight since the last call.
  bool take_abandoned() { return std::exchange(has_abandoned_, false); }

  [[nodiscard]] size_t memory_size() const { return memory_.size(); }
  [[nodiscard]] size_t count() const { return connections_.size(); }
  [[nodiscard]] size_t in_flight() const { return in_flight_; }
  [[nodiscard]] size_t throttled_count() const { return throttled_.size(); }
  [[nodiscard]] const QuotaManager& quotas() const { return quotas_; }
  [[nodiscard]] bool all_sent() const { return unsent_ == 0 && touched_.empty(); }
  [[nodiscard]] BlockPool& blocks() { return blocks_; }
  [[nodiscard]] RequestPool& requests() { return request_pool_; }
  // Returns the capacity of a connection's buffers, not counting its requests. Tests and metrics use this.
  [[nodiscard]] size_t memory(ConnectionId id) const;

 private:
  friend class Connection;

  void authentication_ended(const Connection& connection, const SaslAuthenticator& authenticator, const SaslStep& step);
  void log_authentication_failure(const Connection& connection, std::string_view user, std::string_view why);
  // `user` is empty if the client has not authenticated, and `request` is null if no request is the cause.
  void log_close(LogLevel level, std::string_view reason, std::string_view client, std::string_view user = {},
                 const wire::RequestHeader* request = nullptr, std::initializer_list<LogField> details = {});
  void evict_unauthenticated(ConnectionEffects& effects);
  void shorten_throttle(Connection& connection, Instant end);
  void end_throttles();
  void collect_touched(ConnectionEffects& effects);
  void admit_frames();
  void close_stuck();
  void close_largest(const ConnectionMemory::Eviction& eviction);
  // Returns whether connections may read far beyond their current frame.
  [[nodiscard]] bool may_read_ahead() const {
    return received_capacity_ < read_ahead_size_max_ && !memory_.is_scarce() && !memory_.has_waiting();
  }
  // Returns whether the turn's budget lets the connection begin its next request. If not, the connection is queued.
  bool admit(Connection& connection);
  [[nodiscard]] Instant next_idle_deadline() const;
  void append_newest(Connection& connection);
  void unlink(Connection& connection);
  void mark_active(Connection& connection);
  Connection::Slot* take_slot();
  void release_to_pool(Connection::Slot* slot);

  Options options_;
  ConnectionMemory memory_{options_.memory_max};
  const size_t frame_size_max_ = std::min(options_.frame_size_max, memory_.half());
  // Reading beyond the current frame is allowed only while little memory is in use, because up to four requests may
  // then share a block and each is charged for the whole block.
  const size_t read_ahead_size_max_ = std::min(limits::kReceiveBuffersExpectedMax, options_.memory_max / 16);
  RequestSink& requests_;
  LogSink& sink_;
  Metrics* metrics_;
  TurnBudget unlimited_{INT64_MAX};
  TurnBudget& budget_;
  QuotaManager quotas_;
  // Throttled connections are ordered by the end of their throttle. All of them are open.
  std::set<std::pair<Instant, ConnectionId>> throttled_;
  // Half-closed connections are ordered by the time at which the broker will close them.
  std::set<std::pair<Instant, ConnectionId>> half_closed_;
  // These connections wait for the turn's budget. Some of them may have closed in the meantime.
  FairQueue<ConnectionId> waiting_;
  // This connection has just had its wait for the turn's budget ended, and may begin one request.
  const Connection* admitted_ = nullptr;
  bool running_ = false;
  bool has_abandoned_ = false;
  Instant now_;
  BlockPool blocks_;
  RequestPool request_pool_;
  ResponseEncoder encoder_{std::min(limits::kMessageSizeMax, options_.memory_max / 4)};
  CounterMap<ConnectionId, std::shared_ptr<Connection>> connections_;
  std::vector<std::shared_ptr<Connection>> touched_;
  std::vector<std::unique_ptr<Connection::Slot>> slots_;
  std::vector<Connection::Slot*> free_slots_;
  Connection* oldest_ = nullptr;
  Connection* newest_ = nullptr;
  PendingAuthentications pending_;
  LogRateLimiter failure_log_;
  // Each reason for closing a connection has its own log rate limit, so that a flood of one does not hide the others.
  std::map<std::string, LogRateLimiter, std::less<>> close_logs_;
  // Connections that failed to authenticate are listed with the time at which they will be closed, earliest first.
  std::deque<std::pair<Instant, ConnectionId>> failed_authentications_;
  size_t in_flight_ = 0;
  size_t unsent_ = 0;
  // This is the total capacity of all receive buffers, in bytes.
  size_t received_capacity_ = 0;
  Instant next_trim_;
  Instant next_stuck_check_;
};

}  // namespace ottla
