// A thread-safe producer for applications. It partitions the records, and their delivery reports go to a queue.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/clients/records/event_queue.h"
#include "cluster/clients/records/group_reader.h"
#include "cluster/clients/records/shared_client.h"
#include "core/client/client_settings.h"
#include "core/client/producer/partitioner.h"

namespace ottla {

class RecordWriter final : SharedClient::Observer {
 public:
  // With a transactional id it sends records only in transactions.
  RecordWriter(std::shared_ptr<SharedClient> client, const ClientSettings& settings, std::shared_ptr<EventQueue> queue,
               std::string transactional_id = {});
  // Records without a delivery report get `closed`. They may have been written all the same.
  ~RecordWriter() override;

  // Copies the records, and sets `taken` to how many it accepted: all, or those before the one that failed. Their
  // delivery reports come as events with the tags `first_tag`, `first_tag` + 1 and so on. Without a partition the key
  // chooses one. If the buffer is full, or the partition's metadata is missing, this blocks for up to `wait` and then
  // returns queue_full. `partitions` is empty, or has one for each record, where -1 stands for `partition`.
  Result<void, ClientError> send(std::string_view topic, std::optional<PartitionIndex> partition,
                                 std::span<const RecordToAppend> records, uint64_t first_tag, Duration wait,
                                 size_t& taken, std::span<const int32_t> partitions = {});
  Result<void, ClientError> send(std::string_view topic, std::optional<PartitionIndex> partition,
                                 const RecordToAppend& record, uint64_t tag, Duration wait) {
    size_t taken = 0;
    return send(topic, partition, {&record, 1}, tag, wait, taken);
  }
  // Adds an event when a send that failed with queue_full is worth a retry.
  void notify_writable(Waiter waiter);
  // Sends everything without waiting for linger.ms.
  void flush();
  // Like flush(), but waits until every record has its delivery report in the queue. Returns false if the deadline has
  // passed.
  bool await_flush(Instant deadline);
  // For a caller that stops waiting: appends the last error of the records that wait, if there is one.
  std::string with_last_error(std::string text);
  // See Producer::last_error_text().
  std::string last_error_text(std::string_view topic);

  // Adds an event with the tag when InitProducerId has fenced older producers of the same transactional id.
  Result<void, ClientError> notify_initialized(uint64_t tag);
  Result<void, ClientError> begin_transaction();
  // Why the open transaction must be aborted, if one of its records has failed and a retry would fail too.
  std::optional<ClientError> record_failure();
  // Adds the offsets after the reader's unacknowledged records to the open transaction.
  Result<void, ClientError> add_offsets(GroupReader& reader);
  // Adds an offset of a group without members.
  Result<void, ClientError> add_offset(const std::string& group, const TopicPartition& partition, Offset next);
  // Commits or aborts the open transaction. An event with the tag reports the result. After a failed commit, the
  // transaction must be aborted.
  Result<void, ClientError> end_transaction(bool commit, uint64_t tag);
  // Like the overload above, but reports the result with an event in another queue.
  void end_transaction(bool commit, Waiter waiter);

 private:
  // The progress of a topic's auto-creation.
  enum class AutoCreation : uint8_t { none, requested, responded, forbidden, collides };
  // The search for a partition that the cached metadata lacks.
  struct PartitionLookup {
    size_t partition_count = 0;  // when it began
    int refreshes_left = 0;
    uint64_t awaited_refresh = 0;  // see ClientMetadata::refresh_count()
  };
  struct TopicState {
    std::vector<TopicPartition> partitions{};  // as many as were written to
    Partitioner partitioner;
    AutoCreation creation = AutoCreation::none;
    Instant creation_deadline{};  // until when the topic may still appear
    PartitionLookup lookup{};
  };
  using TopicStates = std::map<std::string, TopicState, std::less<>>;

  // How long a call may still wait. It reads the clock only if it has to wait.
  class LazyDeadline {
   public:
    explicit LazyDeadline(Duration wait) : wait_(wait) {}
    Instant deadline();

   private:
    const Duration wait_;
    std::optional<Instant> deadline_;
  };

  void on_turn() override;
  [[nodiscard]] bool can_retry_send() const;
  // The text for an error of the transaction, with its cause if that is known.
  [[nodiscard]] std::string transaction_error_text(ErrorCode error) const;
  [[nodiscard]] Producer::Run first_run(std::span<const RecordToAppend> records, bool has_partition,
                                        std::span<const int32_t> partitions) const;
  Result<void, ClientError> stage_offset(const std::string& group, const TopicPartition& partition,
                                         OffsetAndEpoch next);
  Result<void, ClientError> send(SharedClient::Locked& client, TopicStates::value_type& topic_state,
                                 const ClientTopic*& known, std::optional<PartitionIndex> partition,
                                 const Producer::Run& run, uint64_t tag, LazyDeadline& deadline);
  Result<const TopicPartition*, ClientError> choose(TopicStates::value_type& topic, const ClientTopic& known,
                                                    std::optional<PartitionIndex> wanted, const RecordToAppend& record,
                                                    size_t record_size);
  // Waits until the topic's partitions are known. The result is valid until the lock is released.
  Result<const ClientTopic*, ClientError> find_partitions(SharedClient::Locked& client, TopicStates::value_type& topic,
                                                          LazyDeadline& deadline);
  // Refreshes the metadata of a topic that may have grown. False when it has not, and the search is over.
  static bool look_for_partition(SharedClient::Locked& client, PartitionLookup& lookup, size_t partition_count);
  void create(const std::string& topic);
  void create_deleted_topics();
  void request_auto_create_setting(BrokerId broker, const std::string& topic);

  const std::shared_ptr<SharedClient> client_;
  const std::shared_ptr<EventQueue> queue_;
  const ProducerOptions options_;
  const Duration block_max_;  // max.block.ms: limits the end of a transaction
  // Guarded by the client's lock:
  Producer* producer_ = nullptr;
  const ClientNetwork* network_ = nullptr;
  ClientMetadata* metadata_ = nullptr;
  ClientAdmin* admin_ = nullptr;
  // The metadata's failure_count() when the writer last looked at it.
  uint64_t seen_failure_count_ = 0;
  TopicStates topics_;
  std::shared_ptr<bool> is_alive_ = std::make_shared<bool>(true);  // for responses that arrive after destruction
  std::vector<Delivery> deliveries_;
  std::string blocked_topic_;    // the topic of the last record that was refused with queue_full
  std::vector<Waiter> waiters_;  // for notify_writable()
  TransactionOffsets offsets_;   // that the open transaction commits
  // The tag of the pending notify_initialized() call.
  std::optional<uint64_t> init_tag_;
  std::optional<Delivery> failed_;  // the first record of the open transaction that has failed by itself
  // The waiters and results of end_transaction(). on_turn() reports them, when it knows why a record has failed.
  struct TransactionEnd {
    Waiter waiter;
    ErrorCode error = ErrorCode::none;
    bool may_have_committed = false;
  };
  std::vector<TransactionEnd> ended_;
  size_t flushing_count_ = 0;  // threads in await_flush()
  Prng prng_;
};

}  // namespace ottla
