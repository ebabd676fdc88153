// Reads topics as a member of a consumer group. The caller takes records and says which ones it is done with. Only that
// is committed: now and then, before a partition goes to another member, and at the end.
//
//   while (consumer.take(taken)) {
//     ... decodes taken.fetched ...
//     if (consumer.deliver(offsets)) ...    the records are the caller's now
//     consumer.done(partition, next);
//   }
//
// A partition is given up when the caller is done with all that it has got of it. So it never loses a record that it
// works on, unless it stays away for too long: then the member leaves, and joins again when the caller comes back.
//
// A caller that steers hears which partitions come and go (GroupConsumerOptions::reports_rebalances), or chooses them
// itself. It can go to other offsets and pause partitions. group_consumer_steering.cc has that part.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/client/consumer/fetcher.h"
#include "core/client/membership/group_member.h"
#include "core/client/consumer/unacked_records.h"
#include "core/client/producer/transaction_manager.h"

namespace ottla {

// Where a group begins in a partition for which it has committed nothing, or an offset that is gone.
struct OffsetReset {
  std::optional<Timestamp> at = kOffsetEarliest;  // nothing: it must not begin there
  std::optional<Duration> back{};                 // so long before now, whatever `at` says
};

struct GroupConsumerOptions {
  MemberOptions member;
  FetcherOptions fetcher{};
  OffsetReset reset{};
  bool follows = true;              // goes on for ever; otherwise it ends where its partitions ended when it got them
  bool auto_commit = true;          // what the caller is done with
  bool reports_rebalances = false;  // a partition comes and goes only when the caller has heard of it
  Duration commit_interval = Duration::from_s(5);
  Duration poll_interval_max = Duration::from_s(300);  // how long the caller may stay away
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

  struct Taken {
    Fetched fetched;
    std::optional<Offset> end;  // records from here on are none of the caller's
    // Another number each time that the member gets the partition. Then records may come again that were not committed.
    uint64_t assignment_id = 0;
  };
  // The caller comes for more. False: there is nothing yet.
  bool poll(Taken& taken);
  // The caller has got the records at these offsets, out of what it took last. False: the partition was lost meanwhile,
  // so they are not the caller's. Unless these are `all` of it, the rest comes again.
  bool deliver(std::span<const int64_t> offsets, bool all = true);
  // The same for the first few of them. The next take() has the rest, which is not fetched again.
  bool deliver_first(std::span<const int64_t> offsets, Fetched fetched);
  // The caller could not read what it took last, so that comes again.
  void rewind();
  // The caller waits until is_readable(), or does not any more. As long as it waits, it does not stay away.
  void set_waiting(bool waits);
  // Whether take() would give something, or tell of trouble. Unlike take() this is no sign of life.
  [[nodiscard]] bool is_readable() const;
  // Whether the member has had the partition ever since.
  [[nodiscard]] bool holds(const TopicPartition& partition, uint64_t assignment_id) const;
  // Without `follows`: everything is read.
  [[nodiscard]] bool has_read_all() const;
  // Why it does not go on, once; with `none` it does.
  ConsumerError take_error() { return std::exchange(error_, {}); }
  // The caller has been away for too long, so the group goes on without it. Told once each time.
  struct PollTimeout {
    std::optional<TopicPartition> partition;  // of the first record that it has in hand, if there is one
    Offset offset{-1};
  };
  std::optional<PollTimeout> take_poll_timeout() { return std::exchange(poll_timeout_, std::nullopt); }

  // The caller is done with all records below `next`, or with a single one. Both are signs of life.
  void store_offset(const TopicPartition& partition, Offset next);
  void ack(const TopicPartition& partition, Offset one);
  // Whether the group has kept this member since the caller took records last. If not, others get what it has in hand.
  [[nodiscard]] bool is_assignment_valid() const { return times_fenced_at_delivery_ == times_fenced_; }
  // The stay in the group in which the caller last took records, counted from 1. Records of earlier stays belong to
  // others now.
  [[nodiscard]] int64_t member_incarnation() const { return static_cast<int64_t>(times_fenced_at_delivery_) + 1; }
  // For a transaction that commits where the group has read up to: tells who this member is. Once the group has gone on
  // without it, this tells who it was, so that the coordinator refuses the transaction.
  [[nodiscard]] std::function<ConsumerGroupMetadata()> group_metadata() const;
  // A transaction has committed the offset `next` for the group, so the caller is done with everything below it.
  void mark_committed(const TopicPartition& partition, Offset next);
  // Commits what is done. Fails once with unknown_member_id if the member had lost some of these records before they
  // were committed. Others get them again.
  void commit(Duration timeout, std::function<void(ErrorCode)> done);
  // Leaves the group for good, without a commit.
  void leave();
  [[nodiscard]] bool is_leaving() const { return is_closing_; }
  [[nodiscard]] bool has_left() const { return member_state_ == MemberState::left; }
  [[nodiscard]] bool awaits_response() const;

  // --- For callers that steer

  enum class Change : uint8_t { assigned, revoked, lost };
  struct PartitionChange {
    TopicPartition partition;
    Change change;
  };
  // What the caller has not heard yet, with `reports_rebalances`. No records come before that, and the next take() says
  // that the caller has dealt with it: it has committed what it wants to of `revoked` partitions, and chosen where to
  // begin in those that were `assigned`. What is `lost` belongs to others already.
  std::vector<PartitionChange> poll_rebalance();
  [[nodiscard]] bool has_changes() const { return !changes_.empty(); }
  // Reads these topics from now on, or all whose names match.
  void subscribe(std::vector<std::string> topics) { member_.subscribe(std::move(topics)); }
  void subscribe(Pattern pattern) { member_.subscribe(std::move(pattern)); }
  // Reads these partitions, and belongs to no group (MemberOptions::manual_assignment). It goes on in those that it
  // has.
  void assign(MemberPartitions partitions);
  [[nodiscard]] bool manual_assignment() const { return member_.manual_assignment(); }
  // The next record comes from there. False: the member does not have the partition.
  bool seek(const TopicPartition& partition, Offset to);
  bool seek(const TopicPartition& partition, Timestamp to);
  // No records of it come until it is resumed.
  bool pause(const TopicPartition& partition, bool pauses);
  [[nodiscard]] bool owns(const TopicPartition& partition) const { return partitions_.contains(partition); }
  // Where the next record comes from; nothing while that is looked up.
  std::optional<Offset> position(const TopicPartition& partition);
  // Commits these offsets, whatever the caller is done with.
  void commit(const MemberOffsets& offsets, Duration timeout, std::function<void(ErrorCode)> done);

  void tick();
  [[nodiscard]] Instant next_deadline() const;

 private:
  enum class MemberState : uint8_t { joined, committing_before_leave, leaving, left };
  enum class Step : uint8_t {
    awaiting_callback,
    initializing,
    fetching_committed,
    listing_offsets,
    fetching
  };  // waits until the caller has heard of it
  struct TopicPartitionState {
    uint64_t assignment_id = 0;  // answers for earlier ones are ignored
    Step step = Step::initializing;
    UnackedRecords unacked{};
    Offset start{-1};  // where it began
    Offset committed{-1};
    std::optional<Offset> end{};
    bool is_read = false;      // up to its end
    bool is_revoking = false;  // the group wants it back, and gets it when nothing of it is in hand
    bool is_paused = false;
    bool must_commit_start = false;  // no records come until the group knows where it begins
    bool was_revoked = false;        // the caller hears of that, or has heard it
    bool is_released = false;        // the caller has dealt with that
  };
  using PartitionStates = std::map<TopicPartition, TopicPartitionState>;

  void reconcile_assignment();
  void lose_all_partitions();
  void check_lost();
  bool ready_to_revoke(const MemberPartitions& lost);
  void forget(const MemberPartitions& partitions);
  [[nodiscard]] MemberPartitions own() const;
  [[nodiscard]] TopicPartitionState* find(const TopicPartition& partition, uint64_t assignment_id);

  [[nodiscard]] bool reports_rebalances() const { return options_.reports_rebalances && !member_.manual_assignment(); }
  void report_change(const TopicPartition& partition, Change change);
  void confirm_changes(const std::vector<PartitionChange>& changes);
  TopicPartitionState* invalidate_fetches(const TopicPartition& partition);

  void fetch_committed_offsets();
  void reset(const TopicPartition& partition, TopicPartitionState& state);
  void list_offset(const TopicPartition& partition, TopicPartitionState& state, Timestamp at,
                   std::function<void(TopicPartitionState&, Offset)> found);
  void begin_at(const TopicPartition& partition, TopicPartitionState& state, Timestamp at);
  void begin(const TopicPartition& partition, TopicPartitionState& state, Offset from);
  void read(const TopicPartition& partition, TopicPartitionState& state, Offset from);
  void update_fetcher(const TopicPartition& partition, const TopicPartitionState& state);

  [[nodiscard]] MemberOffsets uncommitted() const;
  void commit_next();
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
  uint64_t times_fenced_ = 0;              // how often it has lost all partitions at once
  uint64_t times_fenced_at_delivery_ = 0;  // the same when the caller got records last
  // What the caller took last.
  struct TakenPart {
    TopicPartition partition;
    uint64_t assignment_id = 0;
    Offset next{0};
    bool is_drained = false;
  };
  TakenPart taken_;
  bool is_taking_ = false;  // deliver() is still to come

  std::vector<PartitionChange> changes_;              // that the caller has not heard
  std::vector<PartitionChange> unconfirmed_changes_;  // and those that it deals with

  MemberState member_state_ = MemberState::joined;
  bool is_closing_ = false;
  bool is_caller_waiting_ = false;          // the caller waits for something to take
  std::optional<Instant> last_poll_;        // when the caller last gave a sign of life
  std::optional<Instant> revoke_deadline_;  // partitions that have to go wait for a commit, at most until then

  struct CommitRequest {
    Instant deadline;
    std::function<void(ErrorCode)> done;
  };
  std::vector<CommitRequest> queued_commits_;     // for the next commit
  std::vector<CommitRequest> in_flight_commits_;  // by the one under way
  bool committing_ = false;
  bool committing_start_ = false;  // where the group begins
  bool has_lost_work_ = false;     // the caller was done with something that could not be committed any more
  Instant next_commit_;
  Instant committed_at_;  // when the last commit began
  size_t pending_list_offsets_ = 0;
  ConsumerError error_;
  bool is_refused_ =
      false;  // a request has failed for good; it is repeated when the caller has the error and comes back
  std::shared_ptr<bool> is_alive_ = std::make_shared<bool>(true);  // for questions that come later
  std::optional<PollTimeout> poll_timeout_;
};

}  // namespace ottla
