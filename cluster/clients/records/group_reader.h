// A consumer for application threads, which decodes records into columns. Any thread may call any method, and none
// waits for the cluster; see polling.h.
// core/client/consumer/group_consumer.h describes acknowledgements and commits.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/clients/records/polling.h"
#include "cluster/clients/records/record_columns.h"
#include "cluster/clients/records/shared_client.h"
#include "cluster/clients/records/takeover_ids.h"
#include "core/client/client_settings.h"
#include "core/client/consumer/group_consumer.h"
#include "core/foundation/base/log_sink.h"

namespace ottla {

class GroupEnd;

class GroupReader final : SharedClient::Observer {
 public:
  struct Options {
    std::string group;
    std::vector<std::string> topics;
    bool is_unbounded = true;  // false: it ends when the group has read what is there; see group_end.h
    // Gets warnings on the client's thread: max.poll.interval.ms has expired, a log was truncated, the end is delayed.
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

  // Delivers the next records of one partition: at most `count_max`, and max.poll.records. A fetch is decoded once,
  // however many calls it takes, so a call for each record is cheap.
  Result<PollOutcome, ClientError> poll(size_t count_max, RecordSlice& records);
  // Adds an event once the caller should poll.
  void notify_readable(Waiter waiter);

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
  // Like poll(), for all partitions. It takes what has been fetched: up to `count_max` records, below the `ends`. The
  // outcome is `records` if a position has moved. An error that follows some records is returned by the next call.
  Result<PollOutcome, ClientError> poll_many(size_t count_max, const Ends& ends, Polled& polled);

  // See GroupConsumer.
  void store_offset(const TopicPartition& partition, Offset next);
  void ack(const TopicPartition& partition, Offset offset);
  void advance();
  [[nodiscard]] bool has_processed() const;
  void ack_processed();
  [[nodiscard]] bool has_current() const;
  void rewind(bool processed_too);
  [[nodiscard]] bool is_assignment_valid() const;

  struct TransactionOffsets {
    MemberOffsets offsets;
    // Returns the member's id and epoch. Any thread may call it, also after this reader is destroyed.
    std::function<ConsumerGroupMetadata()> group_metadata;
  };
  // What a transaction must commit for the unacknowledged records. Fails if the member has lost some of them.
  Result<TransactionOffsets, ClientError> offsets_for_transaction();
  // The transaction has committed those offsets.
  void mark_committed();
  [[nodiscard]] const std::string& group() const { return group_; }

  // Commits the acknowledged offsets. It tries for `timeout`, but at least for some seconds.
  void commit(Duration timeout, Waiter waiter);
  // Commits them, and leaves the group. The event has the result of the commit, and comes within `timeout`.
  void close(Duration timeout, Waiter waiter);

  // --- Manual control. See GroupConsumer.

  Result<void, ClientError> subscribe(std::vector<std::string> topics);
  Result<void, ClientError> subscribe(const std::string& pattern);
  Result<void, ClientError> assign(MemberPartitions partitions);
  std::vector<GroupConsumer::PartitionChange> poll_rebalance();
  // These fail if the partition is not assigned to the member.
  Result<void, ClientError> seek(const TopicPartition& partition, Offset to);
  Result<void, ClientError> seek(const TopicPartition& partition, Timestamp to);
  Result<void, ClientError> pause(const TopicPartition& partition, bool pauses);

  // The event carries the offset of the next record, once that is known.
  void find_position(const TopicPartition& partition, Waiter waiter);
  void commit(const TopicPartition& partition, Offset next, Waiter waiter);

 private:
  Result<void, ClientError> set_subscription_type(bool subscribe);
  template <class Act>
  Result<void, ClientError> with_partition(const TopicPartition& partition, Act&& act);
  void report_positions();
  void log_warnings();
  void on_turn() override;
  void update_waiting();
  // Takes the next fetch, with the outcome `records`, or tells why there is none.
  Result<PollOutcome, ClientError> take_fetch(SharedClient::Locked& client, GroupConsumer::PollResult& taken);
  // Delivers records of decoded_, which begin at `position`. There may be none.
  Result<void, ClientError> deliver_decoded(Offset position, size_t count_max, RecordSlice& records);
  // Adds records of a fetch to `records`, and delivers them. Returns the new position, if that has moved.
  std::optional<Offset> deliver_part(const GroupConsumer::PollResult& taken, size_t count_max, const Ends& ends,
                                     RecordColumns& records);
  [[nodiscard]] bool is_at_end(const Ends& ends) const;

  const std::shared_ptr<SharedClient> client_;
  const std::string group_;
  const bool auto_commit_;
  const std::shared_ptr<LogSink> log_;
  const size_t poll_records_max_;
  std::mutex poll_mutex_;  // one thread at a time decodes; it is taken before the client's lock
  // Guarded by poll_mutex_:
  DecompressionScratch scratch_;
  // What the consumer's last poll() has returned. The consumer knows how much of it is delivered.
  struct Decoded {
    std::shared_ptr<const RecordColumns> records;
    std::optional<ClientError> error;  // it follows the records
  };
  std::optional<Decoded> decoded_;
  // Guarded by the lock of client_:
  const ClientNetwork* network_ = nullptr;
  GroupConsumer* consumer_;
  std::shared_ptr<GroupEnd> end_;     // null if it is unbounded
  TakeoverIds::Held takeover_id_;     // until it is closed
  std::optional<ClientError> error_;  // for the next poll
  // The end offsets that were passed to the last poll.
  Ends ends_;
  Waiters waiting_;          // for notify_readable()
  bool is_waiting_ = false;  // as the consumer was told
  Waiters close_waiters_;
  Instant close_deadline_;
  const std::shared_ptr<ErrorCode> last_commit_ = std::make_shared<ErrorCode>(ErrorCode::none);
  std::vector<std::pair<TopicPartition, Waiter>> position_waiters_;  // for a position
  std::optional<bool> subscribes_;                                   // false: manual assignment
};

}  // namespace ottla
