#include "core/client/group_consumer.h"

#include <gmock/gmock.h>

#include "core/client/tests/fake_broker_testing.h"

namespace ottla {
namespace {

using client_testing::FakeGroup;
using client_testing::FakeWorld;

constexpr int kPartitions = 4;

// What members of a group may speak.
struct Dialect {
  const char* name;
  bool classic;
  std::vector<ClassicAssignor> assignors;
};
void PrintTo(const Dialect& dialect, std::ostream* out) { *out << dialect.name; }
const Dialect kDialects[] = {{"heartbeats", false, {ClassicAssignor::range}},
                             {"classic_eager", true, {ClassicAssignor::range, ClassicAssignor::cooperative_sticky}},
                             {"classic_cooperative", true, {ClassicAssignor::cooperative_sticky}}};

// A program that reads as a member of the group. It is done with each record at once, unless `keeps` is set.
class Member {
 public:
  Member(FakeWorld& world, GroupConsumerOptions options)
      : world_(world), consumer_(&world.client().add_consumer(std::move(options))) {}

  void take() {
    GroupConsumer::Taken taken;
    while (consumer_->take(taken)) {
      std::vector<int64_t> offsets;
      const auto read = for_each_record(taken.fetched, scratch_, [&](const BatchView&, const RecordView& record) {
        if (!taken.end || record.offset() < *taken.end) offsets.push_back(record.offset().value());
      });
      ASSERT_TRUE(read.ok());
      if (!consumer_->deliver(offsets)) continue;
      const TopicPartition& partition = taken.fetched.partition;
      auto& into = seen[partition.partition.value()];
      into.insert(into.end(), offsets.begin(), offsets.end());
      if (!keeps && !offsets.empty()) consumer_->done(partition, Offset(offsets.back() + 1));
    }
  }
  // Takes until it has got so many records.
  bool takes(size_t wanted) {
    return world_.run_until([&] {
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
    ASSERT_TRUE(world_.run_until([&] { return consumer_->has_left(); }));
  }

  bool keeps = false;
  std::map<int32_t, std::vector<int64_t>> seen;

 private:
  FakeWorld& world_;
  GroupConsumer* consumer_;
  DecompressionScratch scratch_;
};

class GroupConsumers : public testing::TestWithParam<Dialect> {
 protected:
  void SetUp() override {
    world_.broker().create_topic("t", kPartitions);
    world_.broker().group.emplace();
    write(10);
  }

  // Writes so many records to each partition. The time in them is their number in milliseconds.
  void write(int count) {
    if (producer_ == nullptr) producer_ = &world_.client().add_producer({.linger = Duration()});
    for (int i = 0; i < count; ++i, ++written_) {
      for (int32_t partition = 0; partition < kPartitions; ++partition) {
        const RecordToAppend record{.timestamp = Timestamp::from_ms(written_)};
        while (producer_->append({"t", PartitionIndex(partition)}, record, 0) != ErrorCode::none)
          world_.run(Duration::from_ms(1));
      }
      ASSERT_TRUE(world_.run_until([&] { return producer_->idle(); }));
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
  // Of a member that trusts its group for a second.
  GroupConsumerOptions brief_options() {
    group().heartbeat_interval_ms = 1000;  // in the new protocol a member knows only how often it has to be heard
    GroupConsumerOptions brief = options();
    brief.member.session_timeout = GetParam().classic ? Duration::from_s(1) : Duration::from_s(45);
    return brief;
  }
  // The member reads and commits everything, and then more records come.
  void leave_records_waiting(Member& member) {
    ASSERT_TRUE(world_.run_until([&] {
      member.take();
      return member.count() == 40 && has_committed(Offset(10));
    }));
    write(1);
    world_.run(Duration::from_ms(300));
  }
  FakeGroup& group() { return *world_.broker().group; }
  bool has_committed(Offset offset) {
    return group().committed.size() == kPartitions &&
           std::ranges::all_of(group().committed, [&](const auto& one) { return one.second == offset; });
  }

  FakeWorld world_{1};
  Producer* producer_ = nullptr;
  int written_ = 0;
  int members_ = 0;
};

INSTANTIATE_TEST_SUITE_P(Dialects, GroupConsumers, testing::ValuesIn(kDialects),
                         [](const auto& one) { return std::string(one.param.name); });

TEST_P(GroupConsumers, read_each_record_once_and_commit_what_is_done) {
  Member member(world_, options());
  ASSERT_TRUE(world_.run_until([&] {
    member.take();
    return member.count() == 40 && has_committed(Offset(10));
  }));
  member.leave();
  EXPECT_EQ(group().member_count(), 0U);
  EXPECT_EQ(group().heartbeats > 0, !GetParam().classic);

  write(5);
  Member next(world_, options());
  ASSERT_TRUE(world_.run_until([&] {
    next.take();
    return next.count() >= 20;
  }));
  world_.run(Duration::from_ms(200));
  next.take();
  EXPECT_EQ(next.count(), 20U);
  EXPECT_EQ(next.seen[2].front(), 10);
}

TEST_P(GroupConsumers, share_the_partitions_and_lose_none_in_hand) {
  Member first(world_, options());
  first.keeps = true;
  ASSERT_TRUE(first.takes(40));
  Member second(world_, options());
  world_.run(Duration::from_ms(300));
  second.take();
  first.take();  // it may ask for more while it works, to fill a batch
  world_.run(Duration::from_ms(300));
  second.take();
  EXPECT_EQ(second.count(), 0U) << "the first member still works on its records";
  first.keeps = false;
  for (int32_t partition = 0; partition < kPartitions; ++partition)
    first.consumer().done({"t", PartitionIndex(partition)}, Offset(10));
  write(1);
  ASSERT_TRUE(world_.run_until([&] {
    first.take();
    second.take();
    return second.count() > 0;
  }));
  EXPECT_EQ(second.seen.begin()->second.front(), 10) << "the first member has committed what it had done";
  first.leave();
  ASSERT_TRUE(world_.run_until([&] {
    second.take();
    return second.seen.size() == kPartitions;
  }));
}

// What it gives up was still its own when it joined, so the group has given that to nobody.
TEST_P(GroupConsumers, leave_no_partition_without_a_reader_when_they_give_it_up_while_they_join) {
  Member first(world_, options());
  first.keeps = true;
  ASSERT_TRUE(first.takes(40));
  GroupConsumerOptions slow = options();
  slow.member.heartbeat_interval = Duration::from_ms(500);
  Member second(world_, slow);
  const auto run = [&](Duration duration) {
    for (const Instant end = world_.now() + duration; world_.now() < end; world_.run(Duration::from_ms(1))) {
      first.take();
      second.take();
    }
  };
  run(Duration::from_ms(700));
  Member third(world_, options());
  run(Duration::from_ms(100));  // the first has joined again, and waits for the second
  first.keeps = false;
  for (int32_t partition = 0; partition < kPartitions; ++partition)
    first.consumer().done({"t", PartitionIndex(partition)}, Offset(10));
  run(Duration::from_ms(100));
  write(1);
  ASSERT_TRUE(world_.run_until([&] {
    first.take();
    second.take();
    third.take();
    return first.count() + second.count() + third.count() == 44;
  }));
}

TEST_P(GroupConsumers, commit_nothing_behind_a_record_that_is_not_done) {
  Member member(world_, options());
  member.keeps = true;
  ASSERT_TRUE(member.takes(40));
  const TopicPartition partition{"t", PartitionIndex(1)};
  for (const int64_t offset : {3, 0, 1, 9, 8}) member.consumer().ack(partition, Offset(offset));
  world_.run(Duration::from_ms(300));
  EXPECT_EQ(group().committed.at(partition), Offset(2));
  member.consumer().ack(partition, Offset(2));
  world_.run(Duration::from_ms(300));
  EXPECT_EQ(group().committed.at(partition), Offset(4));
  std::optional<ErrorCode> answer;
  member.consumer().done(partition, Offset(8));
  member.consumer().commit(Duration::from_s(5), [&](ErrorCode error) { answer = error; });
  ASSERT_TRUE(world_.run_until([&] { return answer.has_value(); }));
  EXPECT_EQ(answer, ErrorCode::none);
  EXPECT_EQ(group().committed.at(partition), Offset(10));
}

TEST_P(GroupConsumers, leave_when_the_caller_stays_away_and_come_back_with_it) {
  GroupConsumerOptions impatient = options();
  impatient.poll_interval_max = Duration::from_s(1);
  Member member(world_, impatient);
  member.keeps = true;
  ASSERT_TRUE(member.takes(40));
  for (int32_t partition = 0; partition < kPartitions; ++partition)
    member.consumer().done({"t", PartitionIndex(partition)}, Offset(partition == 2 ? 7 : 10));
  world_.run(Duration::from_ms(900));
  EXPECT_FALSE(member.consumer().take_poll_timeout());
  ASSERT_TRUE(world_.run_until([&] { return group().member_count() == 0; }));
  const auto absence = member.consumer().take_poll_timeout();
  ASSERT_TRUE(absence);
  EXPECT_EQ(absence->partition, (TopicPartition{"t", PartitionIndex(2)}));
  EXPECT_EQ(absence->offset, Offset(7));
  world_.run(Duration::from_s(5));
  EXPECT_FALSE(member.consumer().take_poll_timeout()) << "it is told once";

  member.seen.clear();
  ASSERT_TRUE(world_.run_until([&] {
    member.take();
    return member.count() >= 3;
  }));
  EXPECT_EQ(group().member_count(), 1U);
  EXPECT_EQ(member.seen, (std::map<int32_t, std::vector<int64_t>>{{2, {7, 8, 9}}}));
}

TEST_P(GroupConsumers, stay_as_long_as_the_caller_waits_for_records) {
  GroupConsumerOptions impatient = options();
  impatient.poll_interval_max = Duration::from_ms(500);
  Member member(world_, impatient);
  ASSERT_TRUE(member.takes(40));
  member.consumer().set_waiting(true);
  world_.run(Duration::from_s(2));
  EXPECT_FALSE(member.consumer().take_poll_timeout());
  write(1);
  ASSERT_TRUE(world_.run_until([&] { return member.consumer().has_some(); }));
  member.consumer().set_waiting(false);
  world_.run(Duration::from_s(1));
  EXPECT_TRUE(member.consumer().take_poll_timeout());
}

TEST_P(GroupConsumers, begin_anew_when_the_group_has_gone_on_without_them) {
  Member member(world_, options());
  member.keeps = true;
  ASSERT_TRUE(member.takes(40));
  group().commits.clear();
  group().expel(0);
  for (int32_t partition = 0; partition < kPartitions; ++partition)
    member.consumer().done({"t", PartitionIndex(partition)}, Offset(10));
  world_.run(Duration::from_ms(300));
  std::vector<ErrorCode> answers;
  const auto answer = [&](ErrorCode error) { answers.push_back(error); };
  member.consumer().commit(Duration::from_s(5), answer);
  member.consumer().commit(Duration::from_s(5), answer);
  ASSERT_TRUE(world_.run_until([&] { return answers.size() == 2; }));
  EXPECT_EQ(answers, (std::vector{ErrorCode::unknown_member_id, ErrorCode::none})) << "the caller hears of it once";
  ASSERT_TRUE(member.takes(80));
  for (const auto& [partition, offset] : group().committed) {
    EXPECT_EQ(offset, Offset(0)) << "others may have had " << partition.text();
  }
}

TEST_P(GroupConsumers, hand_out_nothing_after_a_long_sleep_until_the_group_has_answered) {
  Member member(world_, brief_options());
  leave_records_waiting(member);
  EXPECT_TRUE(member.consumer().has_some());
  group().expel(0);
  world_.sleep(Duration::from_ms(1100));
  EXPECT_FALSE(member.consumer().has_some());
  member.take();
  EXPECT_EQ(member.count(), 40U) << "another member may have had these records meanwhile";
  ASSERT_TRUE(member.takes(44));
}

// A member of a classic group trusts its partitions while it waits in JoinGroup, but only if it did so before.
TEST_P(GroupConsumers, hand_out_nothing_after_a_long_sleep_while_they_join_again) {
  Member member(world_, brief_options());
  leave_records_waiting(member);
  world_.silent_host = "broker";
  member.consumer().subscribe(std::vector<std::string>{"t", "u"});
  world_.run(Duration::from_ms(50));
  world_.sleep(Duration::from_ms(1100));
  world_.run(Duration::from_ms(50));
  member.take();
  EXPECT_EQ(member.count(), 40U) << "another member may have had these records meanwhile";
}

// The computer was asleep, and the caller's thread wakes first.
TEST_P(GroupConsumers, hand_out_nothing_to_a_caller_who_wakes_before_the_client) {
  Member member(world_, brief_options());
  leave_records_waiting(member);
  GroupConsumer::Taken taken;
  ASSERT_TRUE(member.consumer().take(taken));
  world_.client().notice_time(world_.now() + Duration::from_ms(1100));
  const std::vector<int64_t> offsets{taken.fetched.position.value()};
  EXPECT_FALSE(member.consumer().deliver(offsets)) << "they were taken before the sleep";
  EXPECT_FALSE(member.consumer().take(taken));
}

// A transaction would otherwise commit what another member has read and committed meanwhile.
TEST_P(GroupConsumers, do_not_speak_for_records_of_an_earlier_stay) {
  Member member(world_, options());
  member.keeps = true;
  ASSERT_TRUE(member.takes(40));
  const auto who = member.consumer().who();
  const ConsumerGroupMetadata before = who();
  EXPECT_TRUE(member.consumer().is_assignment_valid());
  group().expel(0);
  ASSERT_TRUE(world_.run_until([&] { return !member.consumer().is_assignment_valid(); }));
  ASSERT_TRUE(world_.run_until([&] { return group().member_count() == 1; }));
  EXPECT_FALSE(member.consumer().is_assignment_valid()) << "the caller still has the old records";
  ASSERT_TRUE(member.takes(80));
  EXPECT_TRUE(member.consumer().is_assignment_valid());
  EXPECT_EQ(std::pair(who().member, who().epoch), std::pair(before.member, before.epoch));
}

TEST_P(GroupConsumers, begin_where_the_settings_say) {
  GroupConsumerOptions recent = options();
  recent.reset = {.at = std::nullopt, .back = Duration::from_ms(3)};
  recent.wall_clock = [] { return Timestamp::from_ms(10); };
  recent.follows = false;
  Member member(world_, recent);
  ASSERT_TRUE(world_.run_until([&] {
    member.take();
    return member.consumer().has_read_all();
  }));
  EXPECT_EQ(member.seen[0], (std::vector<int64_t>{7, 8, 9}));
  EXPECT_EQ(member.count(), 12U);
}

TEST_P(GroupConsumers, that_begin_at_the_end_lose_nothing_with_their_first_member) {
  const auto late = [this] {
    GroupConsumerOptions at_end = options();
    at_end.reset.at = kOffsetLatest;
    at_end.commit_interval = Duration::from_s(3600);
    return at_end;
  };
  Member first(world_, late());
  first.keeps = true;
  world_.run(Duration::from_s(1));
  write(1);
  world_.run(Duration::from_s(1));
  ASSERT_TRUE(first.takes(kPartitions));
  EXPECT_TRUE(has_committed(Offset(10)));
  first.leave();  // without a commit, like one that dies
  Member next(world_, late());
  ASSERT_TRUE(next.takes(kPartitions));
  EXPECT_EQ(next.seen, first.seen);
}

TEST_P(GroupConsumers, go_on_where_the_log_begins_when_their_offset_is_gone) {
  const TopicPartition partition{"t", PartitionIndex(3)};
  group().committed[partition] = Offset(2);
  world_.broker().partition("t", 3).start = Offset(6);
  Member member(world_, options());
  ASSERT_TRUE(member.takes(34));
  EXPECT_EQ(member.seen[3].front(), 6);
}

TEST_P(GroupConsumers, do_not_begin_where_they_must_not) {
  GroupConsumerOptions strict = options();
  strict.reset.at.reset();
  Member refused(world_, strict);
  ConsumerError trouble;
  ASSERT_TRUE(world_.run_until([&] {
    refused.take();
    if (trouble.code == ErrorCode::none) trouble = refused.consumer().take_error();
    return trouble.code != ErrorCode::none;
  }));
  EXPECT_THAT(trouble.text, testing::HasSubstr("group g has no offset for t-"));
}

// A broker lets a JoinGroup wait until all members have sent theirs, and everything behind it on the connection too.
TEST_P(GroupConsumers, hold_up_nothing_else_while_they_join) {
  Member first(world_, options());
  first.keeps = true;
  ASSERT_TRUE(first.takes(40));
  Member second(world_, options());
  world_.run(Duration::from_ms(200));
  write(1);
  std::optional<ErrorCode> answer;
  first.consumer().done({"t", PartitionIndex(0)}, Offset(5));
  first.consumer().commit(Duration::from_s(5), [&](ErrorCode error) { answer = error; });
  const Instant begun = world_.now();
  ASSERT_TRUE(world_.run_until([&] { return answer.has_value(); }));
  EXPECT_EQ(answer, ErrorCode::none);
  EXPECT_LT(world_.now() - begun, Duration::from_s(1));
}

TEST(GroupMember, speaks_the_classic_protocol_where_no_other_is_known) {
  FakeWorld world(1);
  world.broker().create_topic("t", 2);
  world.broker().group.emplace().serves_heartbeats = false;
  GroupConsumerOptions options;
  options.member = {.group = "g", .id = "m", .topics = {"t"}};
  Member member(world, options);
  ASSERT_TRUE(world.run_until([&] {
    member.take();
    return world.broker().group->joins > 0;
  }));
  EXPECT_EQ(world.broker().group->assignor(), "range");
}

}  // namespace
}  // namespace ottla
