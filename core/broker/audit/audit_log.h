// A node's part of the audit log. It writes entries as JSON into the topic __audit_log, which it creates for the first
// one. The node that has the client makes the entry, so a request that is forwarded has only one.
//
// A flood must not hide a change. Each user has a rate for each kind of event, and all changes have one together. Above
// it, changes wait before they begin (admit()), and other events are only counted. Changes that may have taken effect
// have a partition and a queue of their own, so refused requests and logins do not push them out.
//
// A change does not wait for its entry, because it may be the one that repairs the topic. The node's own log has the
// entry before the client has the response.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "core/access/authorizer.h"
#include "core/broker/audit/audit_entry.h"
#include "core/broker/runtime/broker_state.h"
#include "core/foundation/base/log_rate_limiter.h"
#include "core/foundation/base/token_bucket.h"

namespace ottla {

class Purgatory;

class AuditLog {
 public:
  // Sends a record batch to the leader of a partition. The callback is called once, in a later step of the turn.
  using WriteBatch = std::function<void(TopicId, PartitionIndex, Bytes, std::function<void(ErrorCode)>)>;

  // The broker's state and the purgatory must outlive this object.
  AuditLog(const BrokerState& broker, Purgatory& purgatory) : broker_(broker), purgatory_(purgatory) { reconfigure(); }
  // Must be called before the first turn.
  void set_writer(WriteBatch write_batch) { write_batch_ = std::move(write_batch); }

  // Reads the node's settings again.
  void reconfigure();
  [[nodiscard]] bool records(AuditEvent event) const { return (events_ >> static_cast<int>(event) & 1) != 0; }

  // When the client's next change may begin.
  [[nodiscard]] Instant next_admission(const Principal& principal, std::string_view client);
  // Whether the client may begin a change now. If not, the limit is reported.
  bool is_within_rate(const Principal& principal, std::string_view client);
  // A change begins, whose request takes `size` bytes in the entry. Returns the size that the user has paid for.
  size_t admit(const Principal& principal, std::string_view client, size_t size);
  // A change that was admitted has ended. It gets its entry even if it has turned the log off.
  void add_admitted(const AuditEntry& entry, size_t paid_size);

  // These do nothing if the event is not recorded.
  void add(const AuditEntry& entry);
  void add_login(const Principal& principal, std::string_view client, std::string_view via, std::string_view mechanism,
                 bool has_succeeded);
  void add_denial(const Authorizer::Client& client, std::string_view operation, AclOperation denied, ResourceType type,
                  std::string_view name);

  // Returns whether it has sent anything.
  bool turn() { return !is_idle() && send(); }
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] bool is_idle() const { return queues_[0].size == 0 && queues_[1].size == 0; }
  // Gives up the entries that wait, and all later ones.
  void stop();
  void write_metrics(std::string& text) const;

 private:
  enum class Fate : uint8_t { stored, suppressed, lost };
  struct Rate {
    TokenBucket tokens;
    uint64_t suppressed_count = 0;  // since the last entry
  };
  // The entries for one partition. They are sent as by an idempotent producer, so a retry stores nothing twice.
  struct Queue {
    std::deque<std::pair<Timestamp, std::string>> entries;
    size_t size = 0;
    size_t batch_count = 0;  // the first entries, which form the batch until it is stored
    ProducerId producer = kNoProducer;
    int64_t sequence = 0;
    Instant send_at{};  // never, while the batch is in flight
    Instant warn_at{};
  };

  Rate& rate_of(AuditEvent event, std::string account);
  void charge(Rate& rate, size_t size) const;
  [[nodiscard]] std::string format(const AuditEntry& entry, uint64_t suppressed_count) const;
  void enqueue(const AuditEntry& entry, std::string text);
  void lose(size_t partition, std::string_view text, std::string_view why);
  bool send();
  void send_batch(TopicId topic, size_t partition);
  void on_response(Queue& queue, ErrorCode error);

  const BrokerState& broker_;
  Purgatory& purgatory_;
  WriteBatch write_batch_;
  unsigned events_ = 0;                                       // a bit for each that is recorded
  std::map<std::pair<AuditEvent, std::string>, Rate> rates_;  // by the user
  TokenBucket all_changes_;
  Instant prune_at_;
  std::array<Queue, 2> queues_;       // by partition
  std::array<uint64_t, 3> counts_{};  // by Fate
  LogRateLimiter loss_log_;
  Instant warn_at_;
  bool is_stopped_ = false;
};

}  // namespace ottla
