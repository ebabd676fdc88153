// The transactions of one producer, as their coordinator sees them: who the producer is, which partitions and offsets
// belong to the open transaction, and how it ends. Producer writes the records.
//
// Brokers with transaction.version 2 give every transaction an epoch of its own (KIP-890). Then a write adds its
// partition by itself, and nothing of an ended transaction can get into the next one. With other brokers this adds the
// partitions first, and asks for a new epoch after an abort.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/client/admin.h"

namespace ottla {

struct ProducerIdentity {
  ProducerId id = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  friend bool operator==(const ProducerIdentity&, const ProducerIdentity&) = default;
};

struct ConsumerGroupMetadata {
  std::string member;
  int32_t epoch = -1;  // of the member, or the generation of a classic group
  std::optional<std::string> instance{};
};

// Where a group has read up to.
struct TransactionOffsets {
  std::string group;
  std::function<ConsumerGroupMetadata()>
      group_metadata{};  // the member that says so, as it is at the time of the request
  std::map<TopicPartition, Offset> offsets{};
};

class TransactionManager {
 public:
  struct Options {
    std::string id;
    Duration timeout = Duration::from_s(60);         // after which the coordinator aborts an open transaction
    Duration retry_backoff = Duration::from_ms(20);  // before a request is repeated
  };
  using Done = std::function<void(ErrorCode)>;

  // Gets the producer's identity in the background. That fences an older producer of the same name, and ends the
  // transaction that it had open.
  TransactionManager(ClientNetwork& network, ClientAdmin& admin, Options options);
  TransactionManager(const TransactionManager&) = delete;
  TransactionManager& operator=(const TransactionManager&) = delete;

  // Without an id while it is not known.
  [[nodiscard]] const ProducerIdentity& identity() const { return identity_; }
  [[nodiscard]] const std::string& id() const { return options_.id; }
  // The highest version of Produce that suits the brokers' transactions.
  [[nodiscard]] wire::Version produce_version() const;
  // Why the producer is of no use any more; `none` while it is.
  [[nodiscard]] ErrorCode refusal() const { return refusal_; }

  // Whether the partition belongs to the open transaction. If it does not, this adds it soon.
  bool ensure_partition_added(const TopicPartition& partition);
  // Why the open transaction can only be aborted; `none` while it can be committed.
  [[nodiscard]] ErrorCode failure() const { return failure_; }
  void fail(ErrorCode error);
  // Whether an abort must wait until all batches in flight are answered. Otherwise it could overtake one of them.
  [[nodiscard]] bool aborts_wait() const { return !is_v2_; }
  [[nodiscard]] bool is_adding() const { return is_adding_; }
  // Ends the transaction, and commits the offsets with it. Repeats what is refused for now until the deadline. After
  // `timed_out` and `transport` nobody knows how it ended.
  void end(bool commit, TransactionOffsets offsets, Instant deadline, Done done);

  void tick();
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] bool awaits_response() const { return pending_responses_ > 0; }

 private:
  template <class Request, class Response>
  void send(ClientTarget to, wire::Version highest, Instant deadline, std::function<void(Request&, wire::Arena&)> fill,
            std::function<ErrorCode(const Response&)> read, Done done);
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
  ErrorCode refusal_ = ErrorCode::none;

  // The open transaction:
  std::set<TopicPartition> partitions_;
  std::set<TopicPartition> pending_partitions_;  // that are not added yet
  bool is_adding_ = false;
  bool is_started_ = false;  // the coordinator may have heard of it
  ErrorCode failure_ = ErrorCode::none;

  struct Retry {
    Instant at;
    std::function<void()> run;
  };
  std::vector<Retry> retries_;
  size_t pending_responses_ = 0;  // requests that are not answered, or wait to be repeated
};

}  // namespace ottla
