// The producer. Each partition has a queue that accumulates records into batches, like the Java client's
// RecordAccumulator. Batches are sent to the partition's leader, and stay in the queue until they are acknowledged or
// have failed.
//
//   producer.append(partition, {.timestamp = now, .key = key, .value = value}, 17);
//   ...
//   producer.take_deliveries(deliveries);       // for token 17: its offset, or an error
//
// An idempotent producer has several batches of a partition in flight, and each is stored once and in order, whatever
// is lost on the way. For this a batch keeps its sequence when it is retried, and after a failure the partition is
// muted until nothing is in flight. A producer that is not idempotent has one batch in flight, unless
// requests_in_flight_max allows more. Its retries may store a batch twice, and behind later ones.
//
// A record that has failed is known not to be stored only if it was never sent, or if a broker has refused each attempt
// before the append. The error does not tell, because it is only the last one; Delivery::may_be_stored does.
//
// A producer with a transactional id takes records only in a transaction:
//
//   producer.begin_transaction();
//   producer.append(...);
//   producer.end_transaction(true, offsets, deadline, [](ErrorCode error) { ... });
//
// When a record fails, so does the transaction: all other records fail too, and the caller must abort it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/client/network/metadata.h"
#include "core/client/producer/partitioner.h"
#include "core/client/producer/transaction_manager.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/decompression_scratch.h"

namespace ottla {

struct Delivery {
  uint64_t token = 0;  // as given to append()
  ErrorCode error = ErrorCode::none;
  PartitionIndex partition{-1};
  Offset offset{-1};  // -1 without an error: the record is stored, but the broker does not know its offset any more
  // After a failure, the reason is what the broker said about the record or its batch. If `error` only says that the
  // producer gave up, the reason names the last error before that.
  std::shared_ptr<const std::string> reason{};
  bool may_be_stored = false;  // the record has failed, but an attempt to send it can have reached a log
};

struct ProducerOptions {
  bool idempotent = true;
  int16_t acks = -1;
  Partitioning partitioning = Partitioning::by_key;
  size_t batch_size = size_t{16} * 1024;
  Duration linger{};
  CompressionType compression = CompressionType::none;
  std::optional<int32_t> compression_level{};
  size_t batches_in_flight_max = 5;                // for each partition; brokers remember no more
  std::optional<size_t> requests_in_flight_max{};  // for each connection; it replaces batches_in_flight_max
  size_t buffer_size_max = size_t{32} * 1024 * 1024;
  size_t request_size_max = size_t{1024} * 1024;
  Duration retry_backoff = Duration::from_ms(50);  // after a failure
  Duration retry_backoff_max{};  // if it is longer, the backoff doubles with each retry of a batch up to this
  Duration request_timeout = Duration::from_s(10);  // how long the broker may wait for replicas
  Duration delivery_timeout = Duration::from_s(120);
  // The maximum number of retries per batch.
  int32_t retries_max = INT32_MAX;
  // Sends the first batch alone. A broker lets an unknown producer begin with any sequence. So if the first batch got a
  // retriable error and the second was stored, the first could never be stored any more.
  bool first_batch_alone = true;
  // The size that batches may reach while as many as possible are in flight. They must wait anyway, and a few large
  // ones cost less than many small ones.
  size_t backlog_batch_size = size_t{256} * 1024;
  bool grows_busy_batches = false;  // after a full batch, the next may reach that size while it lingers
  std::optional<TransactionManager::Options> transactions{};
};

class Producer {
 public:
  // The maximum total size of the records in one append().
  static constexpr size_t kRunSizeMax = limits::kBatchSizeMax / 2;

  Producer(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, ProducerOptions options);
  ~Producer();
  Producer(const Producer&) = delete;
  Producer& operator=(const Producer&) = delete;

  // With queue_full the caller must wait for deliveries before it tries again.
  ErrorCode append(const TopicPartition& partition, const RecordToAppend& record, uint64_t token) {
    return append(partition, Run{{&record, 1}, BatchBuilder::record_size_max(record)}, token);
  }
  // Records that go into one batch, all or none. Their tokens count up.
  struct Run {
    std::span<const RecordToAppend> records;
    size_t size_max = 0;    // the sum of their BatchBuilder::record_size_max()
    bool has_more = false;  // the caller has more records, so the batch may grow to backlog_batch_size
  };
  ErrorCode append(const TopicPartition& partition, const Run& run, uint64_t first_token);
  // Sends all records without waiting for `linger`.
  void flush();
  // Fails all records: each gets a delivery with `error`. Records that were sent may have been stored.
  void abort_batches(ErrorCode error);

  // --- Only with transactions
  // Whether InitProducerId has fenced older producers, so that a transaction can begin; and the fatal error, if any.
  [[nodiscard]] bool is_ready() const { return transactions_->identity().id != kNoProducer; }
  [[nodiscard]] ErrorCode fatal_error() const { return transactions_->fatal_error(); }
  [[nodiscard]] bool is_in_transaction() const { return in_transaction_ && !pending_end_; }
  // Returns invalid_state if a transaction is open.
  ErrorCode begin_transaction();
  // Sends the records that wait and commits, or drops them and aborts. After a commit that failed the transaction is
  // still open, and must be aborted.
  void end_transaction(bool commit, TransactionOffsets offsets, Instant deadline, TransactionManager::Done done);
  // See TransactionManager::may_have_committed().
  [[nodiscard]] bool may_have_committed() const { return transactions_->may_have_committed(); }

  // Stops waiting for the end of the transaction: its callback gets this error, and it may still complete.
  void cancel_end_transaction(ErrorCode error);

  void tick();
  [[nodiscard]] Instant next_deadline() const;
  // Whether a record or a flush since the last tick() has moved the next deadline. A host that sleeps must wake then.
  [[nodiscard]] bool wants_tick() const { return wants_tick_; }
  // Whether a request is still in flight.
  [[nodiscard]] bool awaits_response() const {
    return pending_responses_ > 0 || (transactions_ != nullptr && transactions_->awaits_response());
  }

  // Replaces the vector's content by the new deliveries, in the order in which they became known.
  void take_deliveries(std::vector<Delivery>& deliveries);
  [[nodiscard]] bool idle() const { return buffered_size_ == 0; }
  // Whether closed batches of the partition have no result yet.
  [[nodiscard]] bool has_batches(const TopicPartition& partition) const;
  // Without it, append() returns queue_full.
  [[nodiscard]] bool has_buffer_space() const { return buffered_size_ < options_.buffer_size_max; }
  // The number of errors in responses to batches, those included that were followed by a retry.
  [[nodiscard]] uint64_t failure_count() const { return failures_; }
  // For a caller that stops waiting: a sentence with the last error of a partition whose records wait. Empty if there
  // is none. A `topic` limits it to the partitions of that topic.
  [[nodiscard]] std::string last_error_text(std::string_view topic = {}) const;

  struct BatchStatus {
    enum class State : uint8_t { open, ready, in_flight, backing_off };
    uint64_t number = 0;
    TopicPartition partition;
    std::span<const uint64_t> tokens;  // valid until the producer changes
    State state = State::open;
    BrokerId node = kNoBroker;  // that has it while it is in flight
    Instant created;
    Instant waits_until;  // the end of the linger time if it is open, or of the backoff
    int32_t retry_count = 0;
    // The last error of the batch's partition since the batch was created.
    ErrorCode last_error = ErrorCode::none;
  };
  // The batches that have no result yet. Those of a partition are together, the oldest first.
  [[nodiscard]] std::vector<BatchStatus> batches() const;

 private:
  struct Batch;
  struct PartitionQueue;
  struct PendingEndTxn {
    bool commit;
    TransactionOffsets offsets;
    Instant deadline;
    TransactionManager::Done done;
    bool is_in_flight = false;
  };
  // A batch in a request. The topic's id is kept because the name may mean another topic when the response comes.
  struct SentBatch {
    PartitionQueue* queue;
    uint64_t number;
    TopicId topic_id;
  };
  using Sent = std::vector<SentBatch>;

  void close(PartitionQueue& queue);
  // Whether the partition has as many batches as may be in flight, so that new ones must wait.
  [[nodiscard]] bool is_backlogged(const PartitionQueue& queue) const;
  [[nodiscard]] Batch* next_to_send(PartitionQueue& queue);
  bool send_produce_request(BrokerId broker);
  void request_producer_id();
  void set_producer_state(PartitionQueue& queue, Batch& batch) const;
  void on_response(const ClientResponse& raw_response, const Sent& sent);
  void on_response(PartitionQueue& queue, uint64_t number, ErrorCode error, Offset offset);
  void complete_batch(PartitionQueue& queue, size_t index, ErrorCode error, Offset offset);
  void reset_sequences(PartitionQueue& queue);
  void split(PartitionQueue& queue, size_t index);
  void expire(PartitionQueue& queue);
  [[nodiscard]] const ProducerIdentity& identity() const {
    return transactions_ == nullptr ? identity_ : transactions_->identity();
  }
  void fail_transaction(ErrorCode error);
  void end_if_possible();

  ClientNetwork& network_;
  ClientMetadata& metadata_;
  ProducerOptions options_;
  ProducerIdentity identity_;
  bool producer_id_in_flight_ = false;
  Instant producer_id_not_before_;
  std::map<TopicPartition, PartitionQueue> queues_;  // never erased
  PartitionQueue* recent_ = nullptr;                 // the queue of the last record
  std::vector<Batch> spare_;                         // their memory is used again
  std::vector<Delivery> deliveries_;
  size_t buffered_size_ = 0;
  uint64_t next_number_ = 1;
  uint64_t failures_ = 0;
  size_t pending_responses_ = 0;  // requests without a response
  std::unique_ptr<TransactionManager> transactions_;
  bool in_transaction_ = false;
  std::optional<PendingEndTxn> pending_end_;
  DecompressionScratch scratch_;
  bool wants_tick_ = false;
};

}  // namespace ottla
