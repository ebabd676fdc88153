// The transactional state of one producer, and its requests to the transaction coordinator: the producer id and epoch,
// the partitions and offsets of the open transaction, and its end. Producer writes the records.
//
// Brokers with transaction.version 2 bump the epoch with every transaction (KIP-890). Then a Produce request adds its
// partition implicitly, and nothing of an ended transaction can get into the next one. With other brokers this sends
// AddPartitionsToTxn first, and bumps the epoch after an abort.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/client/admin.h"
#include "core/client/offset_and_epoch.h"

namespace ottla {

struct ProducerIdentity {
  ProducerId id = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  friend bool operator==(const ProducerIdentity&, const ProducerIdentity&) = default;
};

struct ConsumerGroupMetadata {
  std::string member;
  // The member epoch, or the generation in a classic group.
  int32_t epoch = -1;
  std::optional<std::string> instance{};
};

// A group's offsets that a transaction commits.
struct TransactionOffsets {
  std::string group;
  // The callback returns the consumer's group metadata at the moment when the request is sent.
  std::function<ConsumerGroupMetadata()> group_metadata{};
  std::map<TopicPartition, OffsetAndEpoch> offsets{};
};

class TransactionManager {
 public:
  struct Options {
    std::string id;
    Duration timeout = Duration::from_s(60);         // after which the coordinator aborts an open transaction
    Duration retry_backoff = Duration::from_ms(20);  // before a retry
  };
  using Done = std::function<void(ErrorCode)>;

  // Sends InitProducerId in the background. That fences an older producer with the same transactional id, and aborts
  // its open transaction.
  TransactionManager(ClientNetwork& network, ClientAdmin& admin, Options options);
  TransactionManager(const TransactionManager&) = delete;
  TransactionManager& operator=(const TransactionManager&) = delete;

  // Without an id while it is not known.
  [[nodiscard]] const ProducerIdentity& identity() const { return identity_; }
  [[nodiscard]] const std::string& id() const { return options_.id; }
  // The highest version of Produce that suits the brokers' transactions.
  [[nodiscard]] wire::Version produce_version() const;
  // The fatal error, or `none`.
  [[nodiscard]] ErrorCode fatal_error() const { return fatal_error_; }

  // Whether the partition belongs to the open transaction. If it does not, this adds it soon.
  bool ensure_partition_added(const TopicPartition& partition);
  // The abortable error of the open transaction; `none` while it can be committed.
  [[nodiscard]] ErrorCode abortable_error() const { return abortable_error_; }
  void fail(ErrorCode error);
  // Whether an abort must wait until no batch is in flight. Otherwise it could overtake one of them.
  [[nodiscard]] bool abort_waits_for_in_flight() const { return !is_v2_; }
  [[nodiscard]] bool is_adding() const { return is_adding_; }
  // Ends the transaction, and commits the offsets with it. Retries retriable errors until the deadline.
  void end(bool commit, TransactionOffsets offsets, Instant deadline, Done done);
  // Whether an attempt to commit the open transaction can have taken effect. The error of the last attempt does not
  // tell: a successor may have fenced this producer after a commit whose response was lost.
  [[nodiscard]] bool may_have_committed() const { return unrefused_commit_count_ > 0; }

  void tick();
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] bool awaits_response() const { return pending_responses_ > 0; }

 private:
  template <class Request, class Response>
  void send(const ClientTarget& to, wire::Version highest, Instant deadline,
            std::function<void(Request&, wire::Arena&)> fill, std::function<ErrorCode(const Response&)> read, Done done,
            Duration last_backoff = {});
  [[nodiscard]] ClientTarget coordinator() const { return CoordinatorKey::of_transactions(options_.id); }
  void init_producer_id(Instant deadline, Done done);
  void add_partitions();
  void add_offsets_to_txn(const TransactionOffsets& offsets, Instant deadline, const Done& done);
  void commit_offsets(TransactionOffsets offsets, Instant deadline, Done done);
  void send_end_txn(bool commit, Instant deadline, Done done);

  ClientNetwork& network_;
  ClientAdmin& admin_;
  const Options options_;
  ProducerIdentity identity_;
  bool is_v2_ = false;  // transaction.version is 2
  ErrorCode fatal_error_ = ErrorCode::none;

  // The open transaction:
  std::set<TopicPartition> partitions_;
  std::set<TopicPartition> pending_partitions_;  // that are not added yet
  bool is_adding_ = false;
  bool is_started_ = false;  // the coordinator may know of it
  ErrorCode abortable_error_ = ErrorCode::none;
  size_t unrefused_commit_count_ = 0;

  struct Retry {
    Instant at;
    std::function<void()> run;
  };
  std::vector<Retry> retries_;
  size_t pending_responses_ = 0;  // in flight, or waiting for a retry
};

}  // namespace ottla
