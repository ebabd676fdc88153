// A blocking consumer for application threads. It waits for records and decodes them into columns.
// core/client/consumer/group_consumer.h describes acknowledgements and commits.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/client/event_queue.h"
#include "cluster/client/record_columns.h"
#include "cluster/client/record_reader.h"
#include "cluster/client/shared_client.h"
#include "cluster/client/takeover_ids.h"
#include "core/base/log_sink.h"
#include "core/client/client_settings.h"
#include "core/client/consumer/group_consumer.h"

namespace ottla {

class GroupReader final : SharedClient::Observer {
 public:
  struct Options {
    std::string group;
    std::vector<std::string> topics;
    bool is_unbounded = true;  // false: it stops at the end offsets that its partitions had when they were assigned
    // Gets a warning, on the client's thread, when max.poll.interval.ms has expired or a log was truncated.
    std::shared_ptr<LogSink> log{};
    // The caller subscribes or assigns partitions later, and handles rebalances. Without a group it cannot commit.
    bool is_manual = false;
    bool auto_commit = true;  // unless enable.auto.commit is false
    TakeoverIds::Held takeover_id{};
  };

  // Brokers may hold the client's requests until there are records.
  GroupReader(std::shared_ptr<SharedClient> client, const ClientSettings& settings, Options options);
  // Without close() the coordinator removes the member after its session timeout. Waiters get `closed`.
  ~GroupReader() override;
  GroupReader(const GroupReader&) = delete;
  GroupReader& operator=(const GroupReader&) = delete;

  using Outcome = RecordReader::Outcome;
  // The next records of one partition. Waits for them until the deadline. One thread at a time may call it; any thread
  // may call the others, and close() ends the wait.
  Result<Outcome, ClientError> poll(RecordColumns& records, Instant deadline);

  struct PolledPartition {
    TopicPartition partition;
    size_t record_count = 0;
    Offset start{-1};  // the positions before and after the poll; -1 while they are looked up
    Offset next{-1};
    Offset end{-1};  // see Fetcher::end_offset(); -1 if no fetch has told it
  };
  struct Polled {
    std::vector<RecordColumns> records;       // those of each partition are in order
    std::vector<PolledPartition> partitions;  // all that are assigned or have moved
    bool is_at_end = false;                   // no partition can move any more
  };
  using Ends = std::map<TopicPartition, Offset>;
  // Like poll(), for all partitions. It waits until a position moves, and then takes what has been fetched: up to
  // `count_max` records, below the `ends`. An error that follows some records is returned by the next call.
  Result<Polled, ClientError> poll_many(size_t count_max, const Ends& ends, Instant deadline);

  // Acknowledges all records of the partition below `next`.
  void store_offset(const TopicPartition& partition, Offset next);
  // Acknowledges this record only.
  void ack(const TopicPartition& partition, Offset offset);
  // A transaction has committed this offset.
  void mark_committed(const TopicPartition& partition, Offset next);
  [[nodiscard]] const std::string& group() const { return group_; }
  // See GroupConsumer.
  [[nodiscard]] bool is_assignment_valid() const;
  [[nodiscard]] OffsetAndEpoch with_epoch(const TopicPartition& partition, Offset next) const;
  // Returns a getter for the member's id and epoch. Any thread may call it, also after this reader is destroyed.
  [[nodiscard]] std::function<ConsumerGroupMetadata()> group_metadata() const;
  // Commits the acknowledged offsets.
  Result<void, ClientError> commit(Instant deadline);
  // Commits the acknowledged offsets, and leaves the group.
  Result<void, ClientError> close(Instant deadline);

  // --- Manual control. See GroupConsumer.

  Result<void, ClientError> subscribe(std::vector<std::string> topics);
  Result<void, ClientError> subscribe(const std::string& pattern);
  Result<void, ClientError> assign(MemberPartitions partitions);
  std::vector<GroupConsumer::PartitionChange> poll_rebalance();
  // These fail if the partition is not assigned to the member.
  Result<void, ClientError> seek(const TopicPartition& partition, Offset to);
  Result<void, ClientError> seek(const TopicPartition& partition, Timestamp to);
  Result<void, ClientError> pause(const TopicPartition& partition, bool pauses);

  // Non-blocking variants. An event reports the result.
  void notify_readable(Waiter waiter);  // poll() has something to return
  void commit(Waiter waiter);
  void close(Waiter waiter);
  // The event carries the offset of the next record, once that is known.
  void find_position(const TopicPartition& partition, Waiter waiter);
  void commit(const TopicPartition& partition, Offset next, Waiter waiter);

 private:
  Result<void, ClientError> set_subscription_type(bool subscribe);
  template <class Act>
  Result<void, ClientError> with_partition(const TopicPartition& partition, Act&& act);
  void report_positions();
  void log_warnings();
  // Decodes up to max.poll.records records. Returns whether there are more.
  Result<bool, ClientError> decode_records(const GroupConsumer::PollResult& taken, RecordColumns& records);
  void on_turn() override;
  bool is_readable();
  // False if the deadline has passed.
  bool await_readable(SharedClient::Locked& client, Instant deadline);
  // Adds records of a fetch to `records`, and delivers them. Returns the new position, if that has moved.
  std::optional<Offset> deliver_part(GroupConsumer::PollResult taken, size_t count_max, const Ends& ends,
                                     RecordColumns& records);
  [[nodiscard]] bool is_at_end(const Ends& ends) const;
  static std::string commit_error_text(const std::string& group, ErrorCode error);

  const std::shared_ptr<SharedClient> client_;
  const std::string group_;
  const bool is_unbounded_;
  const bool auto_commit_;
  const std::shared_ptr<LogSink> log_;
  DecompressionScratch scratch_;
  size_t poll_records_max_ = 0;
  // The last decoded fetch, so that it is decoded only once when it takes several polls.
  struct Decoded {
    Bytes source;
    RecordColumns records;
    Result<bool, ClientError> outcome = false;
  };
  std::optional<Decoded> decoded_;
  // Guarded by the lock of client_:
  GroupConsumer* consumer_;
  TakeoverIds::Held takeover_id_;  // until it is closed
  std::optional<GroupConsumer::PollResult> prefetched_;
  ConsumerError error_;
  std::vector<Waiter> waiting_;  // for notify_readable()
  std::vector<Waiter> close_waiters_;
  std::vector<std::pair<TopicPartition, Waiter>> position_waiters_;  // for a position
  std::optional<bool> subscribes_;                                   // false: manual assignment
  std::shared_ptr<ErrorCode> last_commit_;
};

}  // namespace ottla
