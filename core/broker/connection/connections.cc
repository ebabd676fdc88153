#include "core/broker/connection/connections.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/broker/runtime/metrics.h"
#include "core/foundation/base/assert.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/connections.h"
#include "core/metadata/delta.h"

namespace ottla {
namespace {

constexpr Duration kTrimInterval = Duration::from_s(1);
constexpr Duration kStuckCheckInterval = Duration::from_s(1);
// Memory can also be freed between turns, so connections that wait for it are checked at this interval.
constexpr Duration kMemoryCheckInterval = Duration::from_ms(5);
constexpr size_t kCloseReasonsMax = 64;
constexpr size_t kLoggedClientIdSizeMax = 128;

}  // namespace

Connections::~Connections() {
  for (const ConnectionId id : connections_.sorted_keys()) (*connections_.find(id))->forget(Connection::State::closed);
}

void Connections::opened(ConnectionId id, ListenerId listener, std::string host, Principal principal,
                         bool requires_sasl, bool is_encrypted) {
  auto connection = std::make_shared<Connection>(*this, id, listener, std::move(host), std::move(principal),
                                                 requires_sasl, is_encrypted);
  connection->active_ = now_;
  append_newest(*connection);
  if (requires_sasl) {
    pending_.add(id, connection->host_, now_);
  } else {
    pending_.erase(id);
  }
  if (quotas_.has_quotas()) {
    const QuotaManager::Admission admission = quotas_.admit_connection(connection->host_);
    connection->is_refused_ = admission.is_refused;
    connection->throttle_until(now_ + admission.delay);
  }
  const bool made = connections_.try_emplace(id, std::move(connection)).second;
  OTTLA_ASSERT(made, id);
  if (metrics_ != nullptr) metrics_->connection_opened();
}

void Connections::authentication_ended(const Connection& connection, const SaslAuthenticator& authenticator,
                                       const SaslStep& step) {
  requests_.on_login(connection, authenticator, step.outcome == SaslStep::Outcome::done);
  if (step.outcome == SaslStep::Outcome::done) return pending_.erase(connection.id_);
  log_authentication_failure(connection, authenticator.user(), step.why);
}

void Connections::refuse(ConnectionId id, std::string_view user, std::string_view why) {
  Connection& connection = **connections_.find(id);
  log_authentication_failure(connection, user, why);
  connection.close(LogLevel::debug, "authentication failed");
}

void Connections::log_authentication_failure(const Connection& connection, std::string_view user,
                                             std::string_view why) {
  if (!failure_log_.try_acquire(now_)) return;
  sink_.warn("authentication failed", {{"user", user},
                                       {"client", connection.host_},
                                       {"why", why},
                                       {"suppressed", failure_log_.take_suppressed_count()}});
}

void Connections::log_close(LogLevel level, std::string_view reason, std::string_view client, std::string_view user,
                            const wire::RequestHeader* request, std::initializer_list<LogField> details) {
  if (!sink_.is_enabled(level)) return;
  uint64_t suppressed_count = 0;
  if (level != LogLevel::debug) {
    const bool has_own_rate = close_logs_.size() < kCloseReasonsMax || close_logs_.contains(reason);
    LogRateLimiter& rate = close_logs_[std::string(has_own_rate ? reason : "")];
    if (rate.try_acquire(now_)) {
      suppressed_count = rate.take_suppressed_count();
    } else {
      level = LogLevel::debug;
      if (!sink_.is_enabled(level)) return;
    }
  }
  std::vector<LogField> fields{{"client", client}, {"reason", reason}};
  if (request != nullptr) {
    const wire::ApiInfo* api = wire::find_api(request->api_key);
    fields.push_back(api != nullptr ? LogField("api", api->name) : LogField("api_key", request->api_key));
    fields.emplace_back("version", request->api_version);
  }
  fields.insert(fields.end(), details);
  if (request != nullptr && request->client_id)
    fields.emplace_back("client_id", request->client_id->view().substr(0, kLoggedClientIdSizeMax));
  if (!user.empty()) fields.emplace_back("user", user);
  fields.emplace_back("suppressed", suppressed_count);
  sink_.write(level, "closed a connection", fields);
}

void Connections::evict_unauthenticated(ConnectionEffects& effects) {
  if (pending_.size() > limits::kPendingAuthenticationsMax) report_limit(sink_, Limit::pending_authentications);
  std::string client;
  while (true) {
    const bool is_late = pending_.next_deadline() <= now_;
    const auto id = pending_.evict_one(now_, &client);
    if (!id) return;
    constexpr std::string_view kTooMany = "too many connections have not authenticated yet";
    if (const auto* found = connections_.find(*id)) {
      (*found)->close(is_late ? "it did not authenticate in time" : kTooMany);
    } else {
      log_close(LogLevel::info, is_late ? "it did not finish its TLS handshake in time" : kTooMany, client);
      // The connection is still in its TLS handshake, so only the host knows it.
      effects.close.push_back(*id);
    }
  }
}

std::span<uint8_t> Connections::receive_buffer(ConnectionId id) {
  const auto* connection = connections_.find(id);
  if (connection == nullptr) return {};
  const std::span<uint8_t> buffer = (*connection)->free_space();
  // touch() makes the connection release its receive buffer at the end of the turn if no bytes arrive.
  if (!buffer.empty()) (*connection)->touch();
  return buffer;
}

void Connections::received(ConnectionId id, size_t size) {
  const auto* found = connections_.find(id);
  if (found == nullptr || !(*found)->open()) return;
  const std::shared_ptr<Connection> connection = *found;
  connection->received(size);
}

void Connections::sent(ConnectionId id, size_t size) {
  const auto* connection = connections_.find(id);
  if (connection != nullptr) (*connection)->sent(size);
}

bool Connections::half_closed(ConnectionId id) {
  const auto* found = connections_.find(id);
  if (found == nullptr || !(*found)->open() || !(*found)->owes_responses()) return false;
  Connection& connection = **found;
  connection.is_half_closed = true;
  connection.close_at_ = now_ + kHalfClosedMax;
  half_closed_.emplace(connection.close_at_, id);
  has_abandoned_ |= connection.in_flight() > 0;
  return true;
}

void Connections::closed(ConnectionId id) {
  const auto* found = connections_.find(id);
  if (found == nullptr) return pending_.erase(id);
  const std::shared_ptr<Connection> connection = *found;
  connection->forget(Connection::State::closed);
  unsent_ -= connection->unsent_;
  connection->unsent_ = 0;
  connections_.erase(id);
  if (metrics_ != nullptr) metrics_->connection_closed();
}

void Connections::set_running(bool running) {
  if (std::exchange(running_, running) == running || !running) return;
  for (Connection* at = oldest_; at != nullptr; at = at->newer_) at->touch();
}

bool Connections::run() {
  bool begun = false;
  for (size_t i = 0; i < touched_.size(); ++i) {
    Connection& connection = *touched_[i];
    if (!connection.open() || (!connection.blocked_ && !connection.is_paused())) continue;
    const size_t before = connection.receive_.size();
    connection.process();
    begun = begun || connection.receive_.size() != before;
  }
  return begun;
}

bool Connections::admit(Connection& connection) {
  if (connection.waits_for_budget_) return false;
  if (std::exchange(admitted_, nullptr) == &connection || (waiting_.empty() && budget_.has_left())) return true;
  connection.waits_for_budget_ = true;
  waiting_.push(connection.user_->name, connection.id_);
  return false;
}

void Connections::admit_waiting() {
  while (!waiting_.empty() && budget_.has_left()) {
    const auto* found = connections_.find(*waiting_.pop());
    if (found == nullptr) continue;
    const std::shared_ptr<Connection> connection = *found;
    connection->waits_for_budget_ = false;
    admitted_ = connection.get();
    connection->process();
    admitted_ = nullptr;
  }
}

void Connections::collect(ConnectionEffects& effects) {
  if (pending_.size() > 0) evict_unauthenticated(effects);
  // Clients that do not read their responses are looked for before this turn's outputs are added, because no client has
  // had time to read those.
  if (memory_.is_stalled() && now_ >= next_stuck_check_) close_stuck();
  collect_touched(effects);
  if (!memory_.has_waiting() && !memory_.is_exceeded()) return;
  admit_frames();
  if (const auto eviction = memory_.eviction()) close_largest(*eviction);
  collect_touched(effects);
}

void Connections::admit_frames() {
  while (const std::optional<ConnectionId> id = memory_.admit_next(now_)) {
    Connection& connection = **connections_.find(*id);
    connection.admitted_size_ = std::exchange(connection.awaited_size_, 0);
    connection.count_idle_memory();
    connection.touch();
  }
}

void Connections::close_stuck() {
  next_stuck_check_ = now_ + kStuckCheckInterval;
  for (Connection* next = oldest_; next != nullptr && memory_.is_scarce();) {
    Connection& connection = *std::exchange(next, next->newer_);
    if (now_ < connection.active_ + ConnectionMemory::kWaitMax) return;
    if (connection.waits_for_client()) connection.close_for_memory();
  }
}

// Closes a user's connections to free memory. The requests of its closed connections will end soon, so a limited amount
// of their memory counts as freed. A user with many more such requests loses all its connections.
void Connections::close_largest(const ConnectionMemory::Eviction& eviction) {
  const auto size_of = [&](const Connection* at) {
    return at->memory_.size() - (eviction.counts_idle ? 0 : at->idle_memory_.size());
  };
  std::vector<Connection*> holders;
  size_t of_closed = eviction.user->memory.size();
  for (Connection* at = oldest_; at != nullptr; at = at->newer_) {
    if (at->user_ != eviction.user) continue;
    if (size_of(at) > 0) holders.push_back(at);
    of_closed -= at->memory_.size();
  }
  size_t excess = eviction.size - std::min({eviction.size, of_closed, memory_.half() / 4});
  // Unused connections are closed first, because their clients lose nothing. Otherwise they could leave no memory for a
  // large request, whose connection would be closed on every attempt.
  const auto rank = [&](const Connection* at) {
    const bool is_unused = at->memory_.size() == at->fixed_size_ && !at->is_paused() && !at->throttled_until_ &&
                           now_ >= at->active_ + ConnectionMemory::kWaitMax;
    return std::tuple(is_unused, size_of(at), at->id_);
  };
  std::ranges::sort(holders, std::greater(), rank);
  for (auto at = holders.begin(); at != holders.end() && excess > 0; ++at) {
    excess -= std::min(excess, size_of(*at));
    (*at)->close_for_memory();
  }
}

void Connections::collect_touched(ConnectionEffects& effects) {
  for (size_t i = 0; i < touched_.size(); ++i) {
    Connection& connection = *touched_[i];
    if (connection.is_half_closed && !connection.owes_responses())
      connection.close(LogLevel::debug, "its client has closed it");
    connection.touched_ = false;
    if (!connection.open() && !connections_.contains(connection.id_)) continue;
    const bool is_closing = connection.state_ == Connection::State::closing;
    if (connection.authentication_ != Connection::Authentication::failed || is_closing) connection.flush(effects);
    if (is_closing) {
      effects.close.push_back(connection.id_);
      if (connection.unsent_memory_.size() > limits::kClosingOutputSizeMax) effects.discard.push_back(connection.id_);
      unsent_ -= std::exchange(connection.unsent_, 0);
      connections_.erase(connection.id_);
      if (metrics_ != nullptr) metrics_->connection_closed();
      continue;
    }
    connection.receive_.release_if_empty();
    if (connection.receive_.size() > 0 && connection.admitted_size_ == 0 && !may_read_ahead())
      connection.receive_.shrink(blocks_);
    connection.count_memory();
    connection.update_reading();
    connection.report_reading(effects);
  }
  touched_.clear();
}

// --- Quotas

void Connections::apply_quotas(const MetadataDelta& delta) {
  quotas_.apply(delta);
  if (!delta.client_quotas_changed()) return;
  for (const auto& [end, id] : std::vector(throttled_.begin(), throttled_.end())) {
    Connection& connection = **connections_.find(id);
    // A connection without a ClientThrottle is delayed only by connection_creation_rate, for at most one quota window.
    if (connection.throttle_ == nullptr) continue;
    connection.throttle_->on_quotas_changed();
    shorten_throttle(connection, connection.throttle_->until());
  }
}

void Connections::shorten_throttle(Connection& connection, Instant end) {
  connection.throttle_until(end);
  mark_active(connection);
  connection.touch();
}

void Connections::end_throttles() {
  while (!throttled_.empty() && throttled_.begin()->first <= now_) {
    Connection& connection = **connections_.find(throttled_.begin()->second);
    shorten_throttle(connection, now_);
    if (connection.is_refused_) connection.close("its address exceeds connection_creation_rate");
  }
}

// --- Idle connections

void Connections::tick(Instant now) {
  now_ = now;
  quotas_.tick(now);
  end_throttles();
  for (; !failed_authentications_.empty() && failed_authentications_.front().first <= now;
       failed_authentications_.pop_front()) {
    if (const auto* found = connections_.find(failed_authentications_.front().second))
      (*found)->close(LogLevel::debug, "authentication failed");
  }
  while (!half_closed_.empty() && half_closed_.begin()->first <= now)
    (*connections_.find(half_closed_.begin()->second))
        ->close("its client has closed it, and the responses take too long");
  while (next_idle_deadline() <= now) {
    Connection& connection = *oldest_;
    // A connection is not idle while its client is waiting for the broker.
    if (connection.in_flight() > 0 || connection.throttled_until_) {
      mark_active(connection);
      continue;
    }
    if (metrics_ != nullptr) metrics_->closed_idle();
    const std::shared_ptr<Connection> kept = connection.shared_from_this();
    connection.close("it was idle for connections.max.idle.ms");
  }
  if (now >= next_trim_) {
    blocks_.trim();
    next_trim_ = now + kTrimInterval;
  }
}

// Returns the time at which the longest-idle connection has to be closed.
Instant Connections::next_idle_deadline() const {
  if (oldest_ == nullptr || !options_.idle_max.has_value()) return Instant::never();
  return oldest_->active_ + *options_.idle_max;
}

Instant Connections::next_deadline() const {
  if (!waiting_.empty()) return now_;
  Instant next = std::min(next_idle_deadline(), pending_.next_deadline());
  if (!failed_authentications_.empty()) next = std::min(next, failed_authentications_.front().first);
  if (!throttled_.empty()) next = std::min(next, throttled_.begin()->first);
  if (!half_closed_.empty()) next = std::min(next, half_closed_.begin()->first);
  if (memory_.has_waiting()) next = std::min(next, now_ + kMemoryCheckInterval);
  return blocks_.kept() > 0 ? std::min(next, next_trim_) : next;
}

void Connections::mark_active(Connection& connection) {
  connection.active_ = now_;
  if (!connection.open() || newest_ == &connection) return;
  unlink(connection);
  append_newest(connection);
}

void Connections::append_newest(Connection& connection) {
  connection.older_ = newest_;
  connection.newer_ = nullptr;
  (newest_ != nullptr ? newest_->newer_ : oldest_) = &connection;
  newest_ = &connection;
}

void Connections::unlink(Connection& connection) {
  (connection.older_ != nullptr ? connection.older_->newer_ : oldest_) = connection.newer_;
  (connection.newer_ != nullptr ? connection.newer_->older_ : newest_) = connection.older_;
  connection.older_ = connection.newer_ = nullptr;
}

void Connections::close_all(std::string_view reason) {
  while (oldest_ != nullptr) {
    const std::shared_ptr<Connection> kept = oldest_->shared_from_this();
    kept->close(LogLevel::debug, reason);
  }
}

void Connections::revoke_sessions(const std::function<bool(std::string_view user)>& matches) {
  for (Connection* next = oldest_; next != nullptr;) {
    Connection& connection = *std::exchange(next, next->newer_);
    if (const auto user = connection.sasl_user(); user && matches(*user)) connection.revoke_session();
  }
}

// --- Slots

Connection::Slot* Connections::take_slot() {
  if (free_slots_.empty()) {
    slots_.push_back(std::make_unique<Connection::Slot>());
    return slots_.back().get();
  }
  Connection::Slot* slot = free_slots_.back();
  free_slots_.pop_back();
  return slot;
}

void Connections::release_to_pool(Connection::Slot* slot) {
  slot->out = BytesBuffer();
  slot->gaps.clear();
  if (slot->gaps.capacity() > Connection::kGapsRetainedMax) slot->gaps = decltype(slot->gaps)();
  slot->size = 0;
  slot->responded = false;
  free_slots_.push_back(slot);
}

size_t Connections::memory(ConnectionId id) const {
  const auto* connection = connections_.find(id);
  return connection == nullptr ? 0 : (*connection)->receive_.capacity() + (*connection)->out_.capacity();
}

}  // namespace ottla
