#include "core/client/consumer/group_consumer.h"

#include <gmock/gmock.h>

#include "core/client/tests/fake_broker_testing.h"

namespace ottla {
namespace {

using client_testing::FakeCluster;
using client_testing::FakeGroup;

constexpr int kPartitions = 4;

// A group protocol with its assignors.
struct ProtocolCase {
  const char* name;
  bool classic;
  std::vector<ClassicAssignor> assignors;
};
void PrintTo(const ProtocolCase& protocol, std::ostream* out) { *out << protocol.name; }
const ProtocolCase kProtocols[] = {
    {"heartbeats", false, {ClassicAssignor::range}},
    {"classic_eager", true, {ClassicAssignor::range, ClassicAssignor::cooperative_sticky}},
    {"classic_cooperative", true, {ClassicAssignor::cooperative_sticky}}};

// An application that reads as a member of the group. It acknowledges each record at once, unless `holds_acks` is set.
class Member {
 public:
  Member(FakeCluster& cluster, GroupConsumerOptions options)
      : cluster_(cluster), consumer_(&cluster.client().add_consumer(std::move(options))) {}

  void take() {
    GroupConsumer::PollResult taken;
    while (consumer_->poll(taken)) {
      std::vector<int64_t> offsets;
      const auto read = for_each_record(taken.fetched, scratch_, [&](const BatchView&, const RecordView& record) {
        if (!taken.end || record.offset() < *taken.end) offsets.push_back(record.offset().value());
      });
      ASSERT_TRUE(read.ok());
      if (!consumer_->deliver(offsets)) continue;
      const TopicPartition& partition = taken.fetched.partition;
      auto& into = seen[partition.partition.value()];
      into.insert(into.end(), offsets.begin(), offsets.end());
      if (!holds_acks && !offsets.empty()) consumer_->store_offset(partition, Offset(offsets.back() + 1));
    }
  }
  // Polls until it has got so many records.
  bool takes(size_t wanted) {
    return cluster_.run_until([&] {
      take();
      return count() == wanted;
    });
  }
  [[nodiscard]] size_t count() const {
    size_t sum = 0;
    for (const auto& [partition, offsets] : seen) sum += offsets.size();
    return sum;
  }
  GroupConsumer& consumer() { return *consumer_; }
  void leave() {
    consumer_->leave();
    ASSERT_TRUE(cluster_.run_until([&] { return consumer_->has_left(); }));
  }

  bool holds_acks = false;
  std::map<int32_t, std::vector<int64_t>> seen;

 private:
  FakeCluster& cluster_;
  GroupConsumer* consumer_;
  DecompressionScratch scratch_;
};

TEST(StaticMember, takes_its_instance_id_from_another_member_only_before_its_first_join) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 1);
  FakeGroup& group = cluster.broker().group.emplace();
  group.held_instance = "one";
  Member member(cluster, {.member = {.group = "g", .id = "m", .topics = {"t"}, .instance = "one"}});
  cluster.run(Duration::from_s(1));
  ASSERT_EQ(group.member_count(), 1U);

  group.fence(0);
  group.held_instance = "one";
  cluster.run(Duration::from_s(1));
  ASSERT_TRUE(group.held_instance.has_value()) << "it has evicted its successor";
  member.take();
  EXPECT_EQ(member.consumer().take_error().code, ErrorCode::fenced_instance_id);
}

class GroupConsumers : public testing::TestWithParam<ProtocolCase> {
 protected:
  void SetUp() override {
    cluster_.broker().create_topic("t", kPartitions);
    cluster_.broker().group.emplace();
    write(10);
  }

  // Writes so many records to each partition. The time in them is their number in milliseconds.
  void write(int count) {
    if (producer_ == nullptr) producer_ = &cluster_.client().add_producer({.linger = Duration()});
    for (int i = 0; i < count; ++i, ++written_) {
      for (int32_t partition = 0; partition < kPartitions; ++partition) {
        const RecordToAppend record{.timestamp = Timestamp::from_ms(written_)};
        while (producer_->append({"t", PartitionIndex(partition)}, record, 0) != ErrorCode::none)
          cluster_.run(Duration::from_ms(1));
      }
      ASSERT_TRUE(cluster_.run_until([&] { return producer_->idle(); }));
    }
  }
  GroupConsumerOptions options() {
    GroupConsumerOptions options;
    options.member = {.group = "g", .id = "m-" + std::to_string(++members_), .topics = {"t"}};
    options.member.classic = GetParam().classic;
    options.member.assignors = GetParam().assignors;
    options.member.heartbeat_interval = Duration::from_ms(20);
    options.commit_interval = Duration::from_ms(100);
    return options;
  }
  // For a member whose session is valid for one second.
  GroupConsumerOptions brief_options() {
    group().heartbeat_interval_ms = 1000;  // in the consumer protocol a member knows only the interval
    GroupConsumerOptions brief = options();
    brief.member.session_timeout = GetParam().classic ? Duration::from_s(1) : Duration::from_s(45);
    return brief;
  }
  // The member reads and commits everything, and then more records come.
  void leave_records_waiting(Member& member) {
    ASSERT_TRUE(cluster_.run_until([&] {
      member.take();
      return member.count() == 40 && has_committed(Offset(10));
    }));
    write(1);
    cluster_.run(Duration::from_ms(300));
  }
  FakeGroup& group() { return *cluster_.broker().group; }
  bool has_committed(Offset offset) {
    return group().committed.size() == kPartitions &&
           std::ranges::all_of(group().committed, [&](const auto& entry) { return entry.second == offset; });
  }

  FakeCluster cluster_{1};
  Producer* producer_ = nullptr;
  int written_ = 0;
  int members_ = 0;
};

INSTANTIATE_TEST_SUITE_P(Protocols, GroupConsumers, testing::ValuesIn(kProtocols),
                         [](const auto& test) { return std::string(test.param.name); });

TEST_P(GroupConsumers, read_each_record_once_and_commit_what_is_acknowledged) {
  Member member(cluster_, options());
  ASSERT_TRUE(cluster_.run_until([&] {
    member.take();
    return member.count() == 40 && has_committed(Offset(10));
  }));
  member.leave();
  EXPECT_EQ(group().member_count(), 0U);
  EXPECT_EQ(group().heartbeats > 0, !GetParam().classic);

  write(5);
  Member next(cluster_, options());
  ASSERT_TRUE(cluster_.run_until([&] {
    next.take();
    return next.count() >= 20;
  }));
  cluster_.run(Duration::from_ms(200));
  next.take();
  EXPECT_EQ(next.count(), 20U);
  EXPECT_EQ(next.seen[2].front(), 10);
}

TEST_P(GroupConsumers, revoke_no_partition_with_unacknowledged_records) {
  Member first(cluster_, options());
  first.holds_acks = true;
  ASSERT_TRUE(first.takes(40));
  Member second(cluster_, options());
  cluster_.run(Duration::from_ms(300));
  second.take();
  first.take();  // it may poll for more while it works, to fill a batch
  cluster_.run(Duration::from_ms(300));
  second.take();
  EXPECT_EQ(second.count(), 0U) << "the first member still works on its records";
  first.holds_acks = false;
  for (int32_t partition = 0; partition < kPartitions; ++partition)
    first.consumer().store_offset({"t", PartitionIndex(partition)}, Offset(10));
  write(1);
  ASSERT_TRUE(cluster_.run_until([&] {
    first.take();
    second.take();
    return second.count() > 0;
  }));
  EXPECT_EQ(second.seen.begin()->second.front(), 10) << "the first member has committed what it had acknowledged";
  first.leave();
  ASSERT_TRUE(cluster_.run_until([&] {
    second.take();
    return second.seen.size() == kPartitions;
  }));
}

// It still owned the revoked partitions when it joined, so the group has assigned them to nobody.
TEST_P(GroupConsumers, leave_no_partition_unassigned_when_they_revoke_it_while_they_join) {
  Member first(cluster_, options());
  first.holds_acks = true;
  ASSERT_TRUE(first.takes(40));
  GroupConsumerOptions slow = options();
  slow.member.heartbeat_interval = Duration::from_ms(500);
  Member second(cluster_, slow);
  const auto run = [&](Duration duration) {
    for (const Instant end = cluster_.now() + duration; cluster_.now() < end; cluster_.run(Duration::from_ms(1))) {
      first.take();
      second.take();
    }
  };
  run(Duration::from_ms(700));
  Member third(cluster_, options());
  run(Duration::from_ms(100));  // the first has joined again, and waits for the second
  first.holds_acks = false;
  for (int32_t partition = 0; partition < kPartitions; ++partition)
    first.consumer().store_offset({"t", PartitionIndex(partition)}, Offset(10));
  run(Duration::from_ms(100));
  write(1);
  ASSERT_TRUE(cluster_.run_until([&] {
    first.take();
    second.take();
    third.take();
    return first.count() + second.count() + third.count() == 44;
  }));
}

TEST_P(GroupConsumers, commit_nothing_past_an_unacknowledged_record) {
  Member member(cluster_, options());
  member.holds_acks = true;
  ASSERT_TRUE(member.takes(40));
  const TopicPartition partition{"t", PartitionIndex(1)};
  for (const int64_t offset : {3, 0, 1, 9, 8}) member.consumer().ack(partition, Offset(offset));
  cluster_.run(Duration::from_ms(300));
  EXPECT_EQ(group().committed.at(partition), Offset(2));
  member.consumer().ack(partition, Offset(2));
  cluster_.run(Duration::from_ms(300));
  EXPECT_EQ(group().committed.at(partition), Offset(4));
  std::optional<ErrorCode> result;
  member.consumer().store_offset(partition, Offset(8));
  member.consumer().commit(Duration::from_s(5), [&](ErrorCode error) { result = error; });
  ASSERT_TRUE(cluster_.run_until([&] { return result.has_value(); }));
  EXPECT_EQ(result, ErrorCode::none);
  EXPECT_EQ(group().committed.at(partition), Offset(10));
}

TEST_P(GroupConsumers, leave_after_the_max_poll_interval_and_rejoin_at_the_next_poll) {
  GroupConsumerOptions short_poll_interval = options();
  short_poll_interval.poll_interval_max = Duration::from_s(1);
  Member member(cluster_, short_poll_interval);
  member.holds_acks = true;
  ASSERT_TRUE(member.takes(40));
  for (int32_t partition = 0; partition < kPartitions; ++partition)
    member.consumer().store_offset({"t", PartitionIndex(partition)}, Offset(partition == 2 ? 7 : 10));
  cluster_.run(Duration::from_ms(900));
  EXPECT_FALSE(member.consumer().take_poll_timeout());
  ASSERT_TRUE(cluster_.run_until([&] { return group().member_count() == 0; }));
  const auto poll_timeout = member.consumer().take_poll_timeout();
  ASSERT_TRUE(poll_timeout);
  EXPECT_EQ(poll_timeout->partition, (TopicPartition{"t", PartitionIndex(2)}));
  EXPECT_EQ(poll_timeout->offset, Offset(7));
  cluster_.run(Duration::from_s(5));
  EXPECT_FALSE(member.consumer().take_poll_timeout()) << "it is reported once";

  member.seen.clear();
  ASSERT_TRUE(cluster_.run_until([&] {
    member.take();
    return member.count() >= 3;
  }));
  EXPECT_EQ(group().member_count(), 1U);
  EXPECT_EQ(member.seen, (std::map<int32_t, std::vector<int64_t>>{{2, {7, 8, 9}}}));
}

TEST_P(GroupConsumers, stay_as_long_as_the_caller_waits_for_records) {
  GroupConsumerOptions short_poll_interval = options();
  short_poll_interval.poll_interval_max = Duration::from_ms(500);
  Member member(cluster_, short_poll_interval);
  ASSERT_TRUE(member.takes(40));
  member.consumer().set_waiting(true);
  cluster_.run(Duration::from_s(2));
  EXPECT_FALSE(member.consumer().take_poll_timeout());
  write(1);
  ASSERT_TRUE(cluster_.run_until([&] { return member.consumer().is_readable(); }));
  member.consumer().set_waiting(false);
  cluster_.run(Duration::from_s(1));
  EXPECT_TRUE(member.consumer().take_poll_timeout());
}

TEST_P(GroupConsumers, rejoin_after_they_were_fenced) {
  Member member(cluster_, options());
  member.holds_acks = true;
  ASSERT_TRUE(member.takes(40));
  group().commits.clear();
  group().fence(0);
  for (int32_t partition = 0; partition < kPartitions; ++partition)
    member.consumer().store_offset({"t", PartitionIndex(partition)}, Offset(10));
  cluster_.run(Duration::from_ms(300));
  std::vector<ErrorCode> responses;
  const auto on_commit = [&](ErrorCode error) { responses.push_back(error); };
  member.consumer().commit(Duration::from_s(5), on_commit);
  member.consumer().commit(Duration::from_s(5), on_commit);
  ASSERT_TRUE(cluster_.run_until([&] { return responses.size() == 2; }));
  EXPECT_EQ(responses, (std::vector{ErrorCode::unknown_member_id, ErrorCode::none})) << "it is reported once";
  ASSERT_TRUE(member.takes(80));
  for (const auto& [partition, offset] : group().committed) {
    EXPECT_EQ(offset, Offset(0)) << "others may have had " << partition.text();
  }
}

TEST_P(GroupConsumers, deliver_nothing_after_a_long_pause_until_the_coordinator_responds) {
  Member member(cluster_, brief_options());
  leave_records_waiting(member);
  EXPECT_TRUE(member.consumer().is_readable());
  group().fence(0);
  cluster_.sleep(Duration::from_ms(1100));
  EXPECT_FALSE(member.consumer().is_readable());
  member.take();
  EXPECT_EQ(member.count(), 40U) << "another member may have had these records meanwhile";
  ASSERT_TRUE(member.takes(44));
}

// A classic member's session stays valid while it waits in JoinGroup, but only if it was valid before.
TEST_P(GroupConsumers, deliver_nothing_after_a_long_pause_while_they_rejoin) {
  Member member(cluster_, brief_options());
  leave_records_waiting(member);
  cluster_.unresponsive_host = "broker";
  member.consumer().subscribe(std::vector<std::string>{"t", "u"});
  cluster_.run(Duration::from_ms(50));
  cluster_.sleep(Duration::from_ms(1100));
  cluster_.run(Duration::from_ms(50));
  member.take();
  EXPECT_EQ(member.count(), 40U) << "another member may have had these records meanwhile";
}

// The computer was suspended, and the application's thread wakes first.
TEST_P(GroupConsumers, deliver_nothing_to_a_caller_who_wakes_before_the_client) {
  Member member(cluster_, brief_options());
  leave_records_waiting(member);
  GroupConsumer::PollResult taken;
  ASSERT_TRUE(member.consumer().poll(taken));
  cluster_.client().update_time(cluster_.now() + Duration::from_ms(1100));
  const std::vector<int64_t> offsets{taken.fetched.position.value()};
  EXPECT_FALSE(member.consumer().deliver(offsets)) << "they were polled before the pause";
  EXPECT_FALSE(member.consumer().poll(taken));
}

TEST_P(GroupConsumers, deliver_rewound_records_again_without_a_fetch) {
  Member member(cluster_, options());
  member.holds_acks = true;
  ASSERT_TRUE(member.takes(40));
  member.consumer().advance();
  const auto first = std::exchange(member.seen, {});
  member.consumer().rewind(false);
  member.take();
  EXPECT_EQ(member.count(), 0U) << "none is current";
  member.consumer().rewind(true);
  member.take();
  EXPECT_EQ(member.seen, first);
  write(1);
  ASSERT_TRUE(member.takes(44));
}

TEST_P(GroupConsumers, commit_nothing_in_partitions_whose_offsets_a_transaction_has) {
  Member member(cluster_, options());
  member.holds_acks = true;
  ASSERT_TRUE(member.takes(40));
  const std::optional<MemberOffsets> offsets = member.consumer().offsets_for_transaction();
  ASSERT_TRUE(offsets && !offsets->empty());
  const auto& [partition, next] = *offsets->begin();
  member.consumer().store_offset(partition, Offset(3));
  group().committed[partition] = next.offset;  // as the transaction does
  cluster_.run(Duration::from_s(11));
  member.consumer().mark_committed();
  member.leave();
  EXPECT_EQ(group().committed.at(partition), next.offset) << "the group reads the transaction's records again";
}

// A transaction would otherwise commit what another member has read and committed meanwhile.
TEST_P(GroupConsumers, keep_the_old_group_metadata_for_records_of_an_earlier_incarnation) {
  Member member(cluster_, options());
  member.holds_acks = true;
  ASSERT_TRUE(member.takes(40));
  const auto group_metadata = member.consumer().group_metadata();
  const ConsumerGroupMetadata before = group_metadata();
  EXPECT_TRUE(member.consumer().is_assignment_valid());
  group().fence(0);
  ASSERT_TRUE(cluster_.run_until([&] { return !member.consumer().is_assignment_valid(); }));
  ASSERT_TRUE(cluster_.run_until([&] { return group().member_count() == 1; }));
  EXPECT_FALSE(member.consumer().is_assignment_valid()) << "the caller still has the old records";
  ASSERT_TRUE(member.takes(80));
  EXPECT_TRUE(member.consumer().is_assignment_valid());
  EXPECT_EQ(std::pair(group_metadata().member, group_metadata().epoch), std::pair(before.member, before.epoch));
}

TEST_P(GroupConsumers, begin_where_auto_offset_reset_says) {
  GroupConsumerOptions recent = options();
  recent.reset = {.at = std::nullopt, .back = Duration::from_ms(3)};
  recent.wall_clock = [] { return Timestamp::from_ms(10); };
  recent.is_unbounded = false;
  Member member(cluster_, recent);
  ASSERT_TRUE(cluster_.run_until([&] {
    member.take();
    return member.consumer().reached_all_end_offsets();
  }));
  EXPECT_EQ(member.seen[0], (std::vector<int64_t>{7, 8, 9}));
  EXPECT_EQ(member.count(), 12U);
}

TEST_P(GroupConsumers, that_begin_at_latest_lose_nothing_when_their_first_member_crashes) {
  const auto late = [this] {
    GroupConsumerOptions at_end = options();
    at_end.reset.at = kOffsetLatest;
    at_end.commit_interval = Duration::from_s(3600);
    return at_end;
  };
  Member first(cluster_, late());
  first.holds_acks = true;
  cluster_.run(Duration::from_s(1));
  write(1);
  cluster_.run(Duration::from_s(1));
  ASSERT_TRUE(first.takes(kPartitions));
  EXPECT_TRUE(has_committed(Offset(10)));
  first.leave();  // without a commit, like one that crashes
  Member next(cluster_, late());
  ASSERT_TRUE(next.takes(kPartitions));
  EXPECT_EQ(next.seen, first.seen);
}

TEST_P(GroupConsumers, reset_to_the_log_start_when_their_offset_is_out_of_range) {
  const TopicPartition partition{"t", PartitionIndex(3)};
  group().committed[partition] = Offset(2);
  cluster_.broker().partition("t", 3).start = Offset(6);
  Member member(cluster_, options());
  ASSERT_TRUE(member.takes(34));
  EXPECT_EQ(member.seen[3].front(), 6);
}

TEST_P(GroupConsumers, fail_without_a_committed_offset_if_auto_offset_reset_is_none) {
  GroupConsumerOptions strict = options();
  strict.reset.at.reset();
  Member refused(cluster_, strict);
  ConsumerError error;
  ASSERT_TRUE(cluster_.run_until([&] {
    refused.take();
    if (error.code == ErrorCode::none) error = refused.consumer().take_error();
    return error.code != ErrorCode::none;
  }));
  EXPECT_THAT(error.text, testing::HasSubstr("group g has no offset for t-"));
}

// A broker holds a JoinGroup until all members have sent theirs, which blocks later requests on the connection.
TEST_P(GroupConsumers, block_no_other_request_while_they_join) {
  Member first(cluster_, options());
  first.holds_acks = true;
  ASSERT_TRUE(first.takes(40));
  Member second(cluster_, options());
  cluster_.run(Duration::from_ms(200));
  write(1);
  std::optional<ErrorCode> result;
  first.consumer().store_offset({"t", PartitionIndex(0)}, Offset(5));
  first.consumer().commit(Duration::from_s(5), [&](ErrorCode error) { result = error; });
  const Instant begun = cluster_.now();
  ASSERT_TRUE(cluster_.run_until([&] { return result.has_value(); }));
  EXPECT_EQ(result, ErrorCode::none);
  EXPECT_LT(cluster_.now() - begun, Duration::from_s(1));
}

TEST(GroupMember, falls_back_to_the_classic_protocol) {
  FakeCluster cluster(1);
  cluster.broker().create_topic("t", 2);
  cluster.broker().group.emplace().serves_heartbeats = false;
  GroupConsumerOptions options;
  options.member = {.group = "g", .id = "m", .topics = {"t"}};
  Member member(cluster, options);
  ASSERT_TRUE(cluster.run_until([&] {
    member.take();
    return cluster.broker().group->joins > 0;
  }));
  EXPECT_EQ(cluster.broker().group->assignor(), "range");
}

}  // namespace
}  // namespace ottla
