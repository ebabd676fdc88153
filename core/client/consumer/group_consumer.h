// Reads topics as a member of a consumer group. The caller polls records and acknowledges them. Only acknowledged
// offsets are committed: at intervals, before a partition is revoked, and on close.
//
//   while (consumer.poll(taken)) {
//     ... decodes taken.fetched ...
//     if (consumer.deliver(offsets)) ...    the records are the caller's now
//     consumer.store_offset(partition, next);
//   }
//
// This class alone knows which records the caller has. A delivered record is *current* until advance(), *processed*
// from then on, and *acknowledged* by ack_processed(). A caller may also acknowledge a record by its offset.
//
// A partition is revoked only when the caller has acknowledged all its delivered records. So the caller never loses a
// partition while it processes a record, unless it exceeds max.poll.interval.ms. Then the member leaves the group, and
// rejoins at the next poll.
//
// The caller may also handle rebalances (GroupConsumerOptions::reports_rebalances), assign partitions manually, seek,
// and pause partitions.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/client/consumer/fetcher.h"
#include "core/client/consumer/position_epochs.h"
#include "core/client/consumer/unacked_records.h"
#include "core/client/membership/group_member.h"
#include "core/client/producer/transaction_manager.h"

namespace ottla {

// auto.offset.reset: the position in a partition without a committed offset, or whose offset is out of range. If the
// log was truncated below the position, every reset goes to where the log diverges.
struct OffsetReset {
  std::optional<Timestamp> at = kOffsetEarliest;  // nothing: no reset, but an error
  std::optional<Duration> back{};                 // by_duration: so long before now; overrides `at`
};

struct GroupConsumerOptions {
  MemberOptions member;
  FetcherOptions fetcher{};
  OffsetReset reset{};
  bool is_unbounded = true;  // false: it stops at the end offsets that its partitions had when they were assigned
  // With auto_commit, the consumer commits acknowledged offsets by itself.
  bool auto_commit = true;
  bool reports_rebalances = false;  // assignments and revocations wait for poll_rebalance()
  Duration commit_interval = Duration::from_s(5);
  Duration poll_interval_max = Duration::from_s(300);  // max.poll.interval.ms
  std::function<Timestamp()> wall_clock = [] { return Timestamp(); };
};

struct ConsumerError {
  ErrorCode code = ErrorCode::none;
  std::string text;  // for a person
};

class GroupConsumer {
 public:
  GroupConsumer(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, GroupConsumerOptions options);
  GroupConsumer(const GroupConsumer&) = delete;
  GroupConsumer& operator=(const GroupConsumer&) = delete;

  struct PollResult {
    CompletedFetch fetched;
    // The end of a bounded read. Records from this offset on must not be delivered.
    std::optional<Offset> end;
    // Changes with each assignment of the partition, and with a seek. Uncommitted records may then be delivered again.
    uint64_t assignment_id = 0;
  };
  // Takes the next fetched records of one partition. False: there are none yet.
  bool poll(PollResult& taken);
  // The offset from which the records of the last poll() may be delivered now. Nothing if all are delivered, or if
  // the member has other work first, or has lost or moved the partition.
  [[nodiscard]] std::optional<Offset> deliverable() const;
  // Marks the records at these offsets, the rest of the last poll(), as delivered to the caller. False: they were not
  // deliverable, so the caller must drop them.
  bool deliver(std::span<const int64_t> offsets);
  // Like deliver(), but only for the records below `next`, which becomes the position. There may be no such records.
  // The rest stays deliverable until the next poll(), which returns it without another fetch.
  bool deliver_below(Offset next, std::span<const int64_t> offsets);
  // The caller could not decode the rest of the last poll(), so those records are fetched again.
  void fetch_again();
  // poll() returns nothing that begins at or beyond these offsets, until the next call replaces them. Unlike pause()
  // this keeps what was fetched.
  void hold_from(std::map<TopicPartition, Offset> offsets) { fetcher_.hold_from(std::move(offsets)); }
  // While the caller waits for is_readable(), max.poll.interval.ms does not expire.
  void set_waiting(bool waits);
  // Whether the caller should poll: for records, for an error, or so that the member goes on. Unlike poll() this does
  // not reset the poll timer.
  [[nodiscard]] bool is_readable() const;
  // Whether the member has owned the partition ever since that assignment.
  [[nodiscard]] bool holds(const TopicPartition& partition, uint64_t assignment_id) const;
  // Without `is_unbounded`: everything is read.
  [[nodiscard]] bool reached_all_end_offsets() const;
  // Returns the error that stopped the consumer, once. Its code is `none` if there is no error.
  ConsumerError take_error() { return std::exchange(error_, {}); }
  // max.poll.interval.ms has expired, so the member leaves the group. Reported once each time.
  struct PollTimeout {
    // The partition and the offset of the record that the caller is probably working on, if there is one.
    std::optional<TopicPartition> partition;
    Offset offset{-1};
  };
  std::optional<PollTimeout> take_poll_timeout() { return std::exchange(poll_timeout_, std::nullopt); }
  // The log has lost records that the group had read, and the consumer has moved back. Reported once.
  struct Truncation {
    Offset from;
    Offset to;
  };
  std::map<TopicPartition, Truncation> take_truncations() { return std::exchange(truncations_, {}); }

  // Acknowledge all records below `next`, or a single one. Both reset the poll timer.
  void store_offset(const TopicPartition& partition, Offset next);
  void ack(const TopicPartition& partition, Offset offset);
  // The caller has processed the current records.
  void advance();
  // Whether there are such records that are not acknowledged.
  [[nodiscard]] bool has_current() const;
  [[nodiscard]] bool has_processed() const;
  void ack_processed();
  // Delivers the unacknowledged records again: the current ones, or also the processed ones. Unless they are many, they
  // need no other fetch, and come in the same order.
  void rewind(bool processed_too);
  // The offsets after the unacknowledged records, for a transaction to commit. Nothing if the member has lost some of
  // these records. Until mark_committed() or rewind() the consumer begins no commit for their partitions, because that
  // would replace the transaction's offsets with older ones.
  std::optional<MemberOffsets> offsets_for_transaction();
  void mark_committed();
  // False if the member was fenced since the last delivery. Other members then get its unacknowledged records.
  // After the first advance() this covers all current records.
  [[nodiscard]] bool is_assignment_valid() const;
  // For TxnOffsetCommit: returns a getter for the member's id and epoch. After the member was fenced it returns the old
  // ones, so that the coordinator rejects the commit.
  [[nodiscard]] std::function<ConsumerGroupMetadata()> group_metadata() const;
  // Adds the leader epoch to an offset that is to be committed, if the consumer has been there lately.
  [[nodiscard]] OffsetAndEpoch with_epoch(const TopicPartition& partition, Offset next) const;
  // A transaction has committed the offset `next` for the group. This acknowledges everything below it.
  void mark_committed(const TopicPartition& partition, Offset next);
  // Commits the acknowledged offsets. Fails once with unknown_member_id if the member lost a partition before its
  // acknowledged records were committed. Other members read them again.
  void commit(Duration timeout, std::function<void(ErrorCode)> done);
  // Leaves the group for good, without a commit.
  void leave();
  [[nodiscard]] bool is_leaving() const { return is_closing_; }
  [[nodiscard]] bool has_left() const { return member_state_ == MemberState::left; }
  [[nodiscard]] bool awaits_response() const;

  // --- Manual control

  enum class Change : uint8_t { assigned, revoked, lost };
  struct PartitionChange {
    TopicPartition partition;
    Change change;
  };
  // The pending rebalance events, with `reports_rebalances`. No records are returned until they are taken. The next
  // poll() confirms that the caller has handled them: it has committed what it wants to in `revoked` partitions, and
  // has set its positions in `assigned` ones. `lost` partitions belong to other members already.
  std::vector<PartitionChange> poll_rebalance();
  [[nodiscard]] bool has_changes() const { return !changes_.empty(); }
  // Subscribes to these topics, or to all whose names match.
  void subscribe(std::vector<std::string> topics) { member_.subscribe(std::move(topics)); }
  void subscribe(Pattern pattern) { member_.subscribe(std::move(pattern)); }
  // Assigns these partitions without joining a group (MemberOptions::manual_assignment). Partitions that stay keep
  // their positions.
  void assign(MemberPartitions partitions);
  [[nodiscard]] bool manual_assignment() const { return member_.manual_assignment(); }
  // Sets the position. False: the partition is not assigned to the member.
  bool seek(const TopicPartition& partition, Offset to);
  bool seek(const TopicPartition& partition, Timestamp to);
  // A paused partition returns no records.
  bool pause(const TopicPartition& partition, bool pauses);
  [[nodiscard]] bool owns(const TopicPartition& partition) const { return partitions_.contains(partition); }
  // The offset of the next record; nothing while it is being looked up.
  std::optional<Offset> position(const TopicPartition& partition);
  struct Progress {
    TopicPartition partition;
    std::optional<Offset> position;
    std::optional<Offset> end;  // see Fetcher::end_offset()
  };
  // Returns the progress in each assigned partition, as far as it is known. This sends no request.
  [[nodiscard]] std::vector<Progress> progress() const;
  // Commits this offset, whatever was acknowledged.
  void commit(const TopicPartition& partition, Offset next, Duration timeout, std::function<void(ErrorCode)> done);

  void tick();
  [[nodiscard]] Instant next_deadline() const;

 private:
  enum class MemberState : uint8_t { joined, committing_before_leave, leaving, left };
  enum class Step : uint8_t { awaiting_callback, initializing, fetching_committed, listing_offsets, fetching };
  struct TopicPartitionState {
    uint64_t assignment_id = 0;  // responses for earlier ones are ignored
    Step step = Step::initializing;
    UnackedRecords unacked{};
    uint64_t advance_count = 0;  // at its last delivery; if that is still the count, it has current records
    Offset current_from{0};      // where they begin
    std::optional<Offset> in_transaction{};
    PositionEpochs epochs{};
    OffsetAndEpoch truncated_from{};  // the position before the last truncation
    Offset start{-1};                 // the initial position
    Offset committed{-1};
    std::optional<Offset> end{};
    bool reached_end = false;  // up to its end
    bool is_revoking = false;  // it is revoked once all its records are acknowledged
    bool is_paused = false;
    bool must_commit_start = false;  // no records are returned until the initial position is committed
    bool was_revoked = false;        // the revocation was queued for poll_rebalance()
    bool is_released = false;        // the caller has handled the revocation
  };
  using PartitionStates = std::map<TopicPartition, TopicPartitionState>;

  [[nodiscard]] bool may_deliver() const;
  [[nodiscard]] bool has_undelivered() const { return polled_.state != nullptr && !polled_.is_delivered; }
  void put_back_undelivered();
  void retain(const CompletedFetch& fetched);
  void forget_fetches(const TopicPartition& partition);
  [[nodiscard]] std::optional<Offset> first_current(const TopicPartitionState& state) const;
  void drop_unacked(TopicPartitionState& state);

  void reconcile_assignment();
  void lose_all_partitions();
  void check_lost();
  bool ready_to_revoke(const MemberPartitions& lost);
  void forget(const MemberPartitions& partitions);
  [[nodiscard]] MemberPartitions owned_partitions() const;
  [[nodiscard]] TopicPartitionState* find(const TopicPartition& partition, uint64_t assignment_id);

  [[nodiscard]] bool reports_rebalances() const { return options_.reports_rebalances && !member_.manual_assignment(); }
  void report_change(const TopicPartition& partition, Change change);
  void confirm_changes(const std::vector<PartitionChange>& changes);
  TopicPartitionState* invalidate_fetches(const TopicPartition& partition);

  void fetch_committed_offsets();
  void on_out_of_range(const CompletedFetch& fetched, TopicPartitionState& state);
  void reset(const TopicPartition& partition, TopicPartitionState& state);
  void list_offset(const TopicPartition& partition, TopicPartitionState& state, Timestamp at,
                   std::function<void(TopicPartitionState&, OffsetAndEpoch)> found);
  void begin_at(const TopicPartition& partition, TopicPartitionState& state, Timestamp at);
  void begin(const TopicPartition& partition, TopicPartitionState& state, OffsetAndEpoch from);
  void read(const TopicPartition& partition, TopicPartitionState& state, OffsetAndEpoch from);
  void update_fetcher(const TopicPartition& partition, const TopicPartitionState& state);
  void stop_fetching(const TopicPartition& partition);

  [[nodiscard]] MemberOffsets uncommitted() const;
  void commit_next();
  void note_committed(const TopicPartition& partition, Offset next);
  void committed(const MemberOffsets& offsets, ErrorCode error);
  void check_poll_timeout();
  void record_poll_timeout();
  void check_topics();
  void resume_requests();
  void fail(ErrorCode error, const std::string& what);

  const GroupConsumerOptions options_;
  ClientNetwork& network_;
  ClientMetadata* metadata_ = nullptr;
  ClientAdmin& admin_;
  GroupMember member_;
  Fetcher fetcher_;
  PartitionStates partitions_;
  uint64_t next_assignment_id_ = 1;
  uint64_t times_lost_ = 0;
  uint64_t times_fenced_ = 0;  // how often it has lost all partitions at once
  // The value of times_fenced_ at the last delivery.
  uint64_t times_fenced_at_delivery_ = 0;
  // What the last poll() returned.
  struct PolledPartition {
    TopicPartition partition;
    TopicPartitionState* state = nullptr;  // null once these records cannot be delivered any more
    Offset next{0};
    bool is_drained = false;
    bool is_delivered = false;
  };
  PolledPartition polled_;
  // For rewind(): the latest polled fetches, up to the last one. Those of a partition have no gaps.
  std::deque<CompletedFetch> retained_;
  size_t retained_size_ = 0;
  uint64_t advance_count_ = 1;
  bool has_lost_current_ = false;  // records, with their partition
  bool has_lost_processed_ = false;

  std::vector<PartitionChange> changes_;              // for the next poll_rebalance()
  std::vector<PartitionChange> unconfirmed_changes_;  // that the caller is handling

  MemberState member_state_ = MemberState::joined;
  bool is_closing_ = false;
  bool is_caller_waiting_ = false;          // see set_waiting()
  std::optional<Instant> last_poll_;        // or the last acknowledgement or commit
  std::optional<Instant> revoke_deadline_;  // a revocation waits for its commit at most until then

  struct CommitRequest {
    Instant deadline;
    std::function<void(ErrorCode)> done;
  };
  std::vector<CommitRequest> queued_commits_;     // for the next commit
  std::vector<CommitRequest> in_flight_commits_;  // that the commit in flight completes
  bool committing_ = false;
  bool committing_start_ = false;    // the commit in flight has an initial position
  bool lost_acked_offsets_ = false;  // acknowledged offsets were lost before they were committed
  Instant next_commit_;
  Instant committed_at_;  // when the last commit began
  size_t pending_list_offsets_ = 0;
  ConsumerError error_;
  bool has_fatal_error_ = false;  // a non-retriable error; requests resume at the poll after take_error()
  std::shared_ptr<bool> is_alive_ = std::make_shared<bool>(true);  // for group_metadata() getters that outlive it
  std::optional<PollTimeout> poll_timeout_;
  std::map<TopicPartition, Truncation> truncations_;
};

}  // namespace ottla
