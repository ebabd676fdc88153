// Reads topics as a member of a consumer group, for a thread of a program. core/client/consumer/group_consumer.h says what
// becomes of the records; this waits for them and makes columns of them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/client/event_queue.h"
#include "cluster/client/record_columns.h"
#include "cluster/client/record_reader.h"
#include "cluster/client/shared_client.h"
#include "core/client/client_settings.h"
#include "core/client/consumer/group_consumer.h"

namespace ottla {

class GroupReader final : SharedClient::Observer {
 public:
  struct Options {
    std::string group;
    std::vector<std::string> topics;
    bool follows = true;  // goes on for ever; otherwise it ends where its partitions ended when it got them
    // Called on the client's thread when the caller has been away for so long that the group goes on without it.
    std::function<void(const GroupConsumer::PollTimeout&)> on_poll_timeout{};
    // The caller subscribes later or chooses partitions itself, and hears of changes. Without a group it cannot commit.
    bool is_manual = false;
    bool auto_commit = true;  // unless the settings say otherwise
  };

  // Brokers may let the client's requests wait until there are records.
  GroupReader(std::shared_ptr<SharedClient> client, const ClientSettings& settings, Options options);
  // Without close() the group learns of the end when the session is over. Whoever waits for an event gets `closed`.
  ~GroupReader() override;
  GroupReader(const GroupReader&) = delete;
  GroupReader& operator=(const GroupReader&) = delete;

  using Outcome = RecordReader::Outcome;
  // The next records of one partition. Waits for them until the deadline. One thread at a time may call it; any thread
  // may call the others, and close() ends the wait.
  Result<Outcome, ClientError> poll(RecordColumns& records, Instant deadline);
  // The caller is done with all records of the partition below `next`.
  void store_offset(const TopicPartition& partition, Offset next);
  // The caller is done with this record, and perhaps not with those before it.
  void ack(const TopicPartition& partition, Offset one);
  // A transaction has committed that.
  void mark_committed(const TopicPartition& partition, Offset next);
  [[nodiscard]] const std::string& group() const { return group_; }
  // As GroupConsumer says.
  [[nodiscard]] bool is_assignment_valid() const;
  // Tells who this member is, from any thread and also when it has gone.
  [[nodiscard]] std::function<ConsumerGroupMetadata()> group_metadata() const;
  // Commits what is done.
  Result<void, ClientError> commit(Instant deadline);
  // Commits what is done, and leaves the group.
  Result<void, ClientError> close(Instant deadline);

  // --- For callers that steer. GroupConsumer says more.

  Result<void, ClientError> subscribe(std::vector<std::string> topics);
  Result<void, ClientError> subscribe(const std::string& pattern);
  Result<void, ClientError> assign(MemberPartitions partitions);
  std::vector<GroupConsumer::PartitionChange> poll_rebalance();
  // These fail if the member does not have the partition.
  Result<void, ClientError> seek(const TopicPartition& partition, Offset to);
  Result<void, ClientError> seek(const TopicPartition& partition, Timestamp to);
  Result<void, ClientError> pause(const TopicPartition& partition, bool pauses);

  // The same for callers that do not wait. An event tells the outcome.
  void notify_readable(Waiter waiter);  // there is a reason to call poll() again
  void commit(Waiter waiter);
  void close(Waiter waiter);
  // The event tells the offset of the next record, once that is known.
  void find_position(const TopicPartition& partition, Waiter waiter);
  void commit(const TopicPartition& partition, Offset next, Waiter waiter);

 private:
  Result<void, ClientError> set_subscription_type(bool subscribe);
  template <class Act>
  Result<void, ClientError> with_partition(const TopicPartition& partition, Act&& act);
  void report_positions();
  // Decodes up to max.poll.records records. Returns whether there are more.
  Result<bool, ClientError> read_some(const GroupConsumer::Taken& taken, RecordColumns& records);
  void on_turn() override;
  bool is_readable();
  static std::string commit_error_text(const std::string& group, ErrorCode error);

  const std::shared_ptr<SharedClient> client_;
  const std::string group_;
  const bool follows_;
  const bool auto_commit_;
  const std::function<void(const GroupConsumer::PollTimeout&)> on_poll_timeout_;
  DecompressionScratch scratch_;
  size_t poll_records_max_ = 0;
  // What was decoded last, so that each part of it need not be decoded again.
  struct Decoded {
    Bytes source;
    RecordColumns records;
    Result<bool, ClientError> outcome = false;
  };
  std::optional<Decoded> decoded_;
  // Guarded by the lock of client_:
  GroupConsumer* consumer_;
  std::optional<GroupConsumer::Taken> prefetched_;
  ConsumerError error_;
  std::vector<Waiter> waiting_;  // for news
  std::vector<Waiter> close_waiters_;
  std::vector<std::pair<TopicPartition, Waiter>> position_waiters_;  // for a position
  std::optional<bool> subscribes_;                                   // or chooses its partitions itself
  std::shared_ptr<ErrorCode> last_commit_;
};

}  // namespace ottla
