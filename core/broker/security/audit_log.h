// A node's part of the audit log. It writes entries as JSON to the topic __audit_log, and creates that topic for the
// first entry. The node to which the client is connected writes the entry, so a forwarded request gets only one.
//
// A flood of events must not hide a change. Each user has a rate limit for each kind of event. Above the limit, changes
// wait before they begin, and other events are only counted. Changes that may have taken effect have their own
// partition and queue, so refused requests and logins cannot push them out.
//
// The changes of all users also have a common rate limit. While it is exhausted, the waiting users share it equally. A
// change then waits in proportion to its own size times the number of waiting users, however much the others have
// written. Administrators have a separate common limit, so no other user delays them.
//
// A change does not wait until its entry is stored, because it may be the change that repairs the audit topic. The
// entry is in the node's own log before the client gets the response.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/access/authorizer.h"
#include "core/broker/runtime/broker_state.h"
#include "core/broker/security/audit_entry.h"
#include "core/foundation/base/log_rate_limiter.h"
#include "core/foundation/base/token_bucket.h"

namespace ottla {

class InternalProducer;
class Purgatory;

class AuditLog {
 public:
  // All arguments must outlive this object.
  AuditLog(const BrokerState& broker, Purgatory& purgatory, InternalProducer& producer)
      : broker_(broker), purgatory_(purgatory), producer_(producer) {
    reconfigure();
  }

  // Reads the node's settings again.
  void reconfigure();
  [[nodiscard]] bool records(AuditEvent event) const { return (events_ >> static_cast<int>(event) & 1) != 0; }

  // Returns the time at which the client may make its next change.
  [[nodiscard]] Instant next_admission(const Principal& principal, std::string_view client);
  // Returns whether the audit log's rate limits let the client make a change now. If not, it reports that the limit was
  // hit.
  bool is_within_rate(const Principal& principal, std::string_view client);
  struct Admission {
    size_t paid_size = 0;
    // A change that waits for the audit log's rate limits begins at this time at the latest.
    Instant due;
  };
  // Charges the user for a change whose request takes `size` bytes in the entry.
  Admission request_admission(const Principal& principal, std::string_view client, size_t size);
  // Begins an admitted change and returns nothing, or returns the time at which to try again.
  std::optional<Instant> try_begin(const Principal& principal, std::string_view client, const Admission& admission);
  // Admits and begins a change that cannot wait. The user's next change waits instead. Returns the size that was
  // charged.
  size_t admit(const Principal& principal, std::string_view client, size_t size);
  // Refunds the common rate limit for a change that began but had no effect.
  void refund(const Principal& principal, std::string_view client, size_t paid_size);
  // Adds the entry for an admitted change that has ended. The entry is added even if that change turned the audit log
  // off.
  void add_admitted(const AuditEntry& entry, size_t paid_size);

  // The three functions below do nothing unless the settings enable that kind of event.
  void add(const AuditEntry& entry);
  void add_login(const Principal& principal, std::string_view client, std::string_view via, std::string_view mechanism,
                 bool has_succeeded);
  void add_denial(const Authorizer::Client& client, std::string_view operation, AclOperation denied, ResourceType type,
                  std::string_view name);

  // Sends the queued entries that are due, and returns whether it sent anything.
  bool turn() { return !is_idle() && send(); }
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] bool is_idle() const { return queues_[0].size == 0 && queues_[1].size == 0; }
  // Drops the queued entries and all later ones, and reports them as lost.
  void stop();
  void write_metrics(std::string& text) const;

 private:
  enum class Fate : uint8_t { stored, suppressed, lost };
  struct Rate {
    TokenBucket tokens;
    // While the common rate limit is exhausted, the user's changes wait until this time.
    Instant share_paid_until{};
    // The number of events that were dropped since the user's last entry.
    uint64_t suppressed_count = 0;
  };
  struct Pool {
    // Each user has a rate limit for each kind of event.
    std::map<std::pair<AuditEvent, std::string>, Rate> rates;
    // The changes of all users in this pool share this rate limit. Administrators and other users have separate pools.
    TokenBucket common;
    Instant prune_at;
  };
  // The entries for one partition of the audit topic. They are sent like an idempotent producer's, so a retry stores no
  // duplicates.
  struct Queue {
    std::deque<std::pair<Timestamp, std::string>> entries;
    size_t size = 0;
    // The first `batch_count` entries form the current batch, which does not change until it is stored.
    size_t batch_count = 0;
    ProducerId producer = kNoProducer;
    int64_t sequence = 0;
    // The next send time is Instant::never() while a request is in flight.
    Instant send_at{};
    Instant warn_at{};
  };

  Pool& pool_of_changes(const Principal& principal, std::string_view client);
  Rate& rate_of(Pool& pool, AuditEvent event, std::string account) const;
  [[nodiscard]] Instant next_attempt(const Pool& pool, Instant due) const;
  void charge_share(const Pool& pool, Rate& rate, size_t size) const;
  void charge_common(Pool& pool, int64_t size) const;
  void charge(Rate& rate, size_t size) const;
  [[nodiscard]] std::string format(const AuditEntry& entry, uint64_t suppressed_count) const;
  void enqueue(const AuditEntry& entry, std::string text);
  void lose(size_t partition, std::string_view text, std::string_view why);
  bool send();
  void send_batch(TopicId topic, size_t partition);
  void on_response(Queue& queue, ErrorCode error);

  const BrokerState& broker_;
  Purgatory& purgatory_;
  InternalProducer& producer_;
  // The mask has one bit for each kind of event that is recorded.
  unsigned events_ = 0;
  Pool admin_changes_;
  Pool user_changes_;
  Pool other_events_;
  // There is one queue per partition of the audit topic.
  std::array<Queue, 2> queues_;
  // The numbers of entries that were stored, suppressed and lost, indexed by Fate.
  std::array<uint64_t, 3> counts_{};
  LogRateLimiter loss_log_;
  Instant warn_at_;
  bool is_stopped_ = false;
};

}  // namespace ottla
