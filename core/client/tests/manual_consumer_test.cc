// Manual control of a consumer: rebalance events, manual assignment, seek and pause.
#include <gmock/gmock.h>

#include "core/client/consumer/group_consumer.h"
#include "core/client/tests/fake_broker_testing.h"

namespace ottla {
namespace {

using client_testing::FakeCluster;
using testing::ElementsAre;
using Change = GroupConsumer::Change;

const TopicPartition kFirst{"t", PartitionIndex(0)};
const TopicPartition kSecond{"t", PartitionIndex(1)};

class ManualConsumer : public testing::Test {
 protected:
  // Has one record for each millisecond in both partitions.
  void SetUp() override {
    cluster_.broker().create_topic("t", 2);
    cluster_.broker().group.emplace();
    Producer& producer = cluster_.client().add_producer({.linger = Duration()});
    for (int i = 0; i < 10; ++i) {
      for (const TopicPartition& partition : {kFirst, kSecond}) {
        ASSERT_EQ(producer.append(partition, {.timestamp = Timestamp::from_ms(i)}, 0), ErrorCode::none);
      }
      ASSERT_TRUE(cluster_.run_until([&] { return producer.idle(); }));
    }
  }

  GroupConsumer& add(const std::string& id) {
    GroupConsumerOptions options;
    options.member = {.group = "g", .id = id, .topics = {}, .manual_assignment = true};
    options.auto_commit = false;
    options.reports_rebalances = true;
    GroupConsumer& consumer = cluster_.client().add_consumer(std::move(options));
    cluster_.run(Duration::from_ms(1));
    return consumer;
  }
  // The offsets that come within some time. The caller acknowledges them at once.
  std::map<TopicPartition, std::vector<int64_t>> take(GroupConsumer& consumer) {
    std::map<TopicPartition, std::vector<int64_t>> seen;
    for (int i = 0; i < 300; ++i, cluster_.run(Duration::from_ms(1))) {
      GroupConsumer::PollResult taken;
      if (!consumer.poll(taken)) continue;
      std::vector<int64_t> offsets;
      DecompressionScratch scratch;
      EXPECT_TRUE(for_each_record(taken.fetched, scratch, [&](const BatchView&, const RecordView& record) {
                    offsets.push_back(record.offset().value());
                  }).ok());
      if (!consumer.deliver(offsets) || offsets.empty()) continue;
      const TopicPartition& partition = taken.fetched.partition;
      consumer.store_offset(partition, Offset(offsets.back() + 1));
      seen[partition].insert(seen[partition].end(), offsets.begin(), offsets.end());
    }
    return seen;
  }
  std::vector<std::pair<TopicPartition, Change>> await_changes(GroupConsumer& consumer) {
    EXPECT_TRUE(cluster_.run_until([&] { return consumer.has_changes(); }));
    std::vector<std::pair<TopicPartition, Change>> results;
    for (const auto& [partition, change] : consumer.poll_rebalance()) results.emplace_back(partition, change);
    return results;
  }
  ErrorCode commit(GroupConsumer& consumer, const TopicPartition& partition, Offset next) {
    std::optional<ErrorCode> result;
    consumer.commit(partition, next, Duration::from_s(1), [&](ErrorCode error) { result = error; });
    EXPECT_TRUE(cluster_.run_until([&] { return result.has_value(); }));
    return result.value_or(ErrorCode::timed_out);
  }

  FakeCluster cluster_{1};
};

TEST_F(ManualConsumer, reports_an_assignment_before_its_first_record_so_the_caller_can_seek) {
  GroupConsumer& consumer = add("a");
  consumer.subscribe(std::vector<std::string>{"t"});
  ASSERT_TRUE(cluster_.run_until([&] { return consumer.has_changes(); }));
  EXPECT_THAT(take(consumer), testing::IsEmpty()) << "the caller has not taken the rebalance events";
  EXPECT_THAT(await_changes(consumer),
              ElementsAre(std::pair(kFirst, Change::assigned), std::pair(kSecond, Change::assigned)));
  EXPECT_TRUE(consumer.seek(kFirst, Offset(8)));
  EXPECT_TRUE(consumer.seek(kSecond, Timestamp::from_ms(7)));
  EXPECT_FALSE(consumer.seek({"t", PartitionIndex(2)}, Offset(0)));
  auto seen = take(consumer);
  EXPECT_THAT(seen[kFirst], ElementsAre(8, 9));
  EXPECT_THAT(seen[kSecond], ElementsAre(7, 8, 9));
}

TEST_F(ManualConsumer, revokes_a_partition_when_the_caller_has_handled_the_event) {
  GroupConsumer& first = add("a");
  first.subscribe(std::vector<std::string>{"t"});
  await_changes(first);
  EXPECT_EQ(take(first).size(), 2U);
  GroupConsumer& second = add("b");
  second.subscribe(std::vector<std::string>{"t"});
  const auto going = await_changes(first);
  ASSERT_THAT(going, ElementsAre(std::pair(kSecond, Change::revoked)));
  EXPECT_EQ(commit(first, kSecond, Offset(6)), ErrorCode::none);
  cluster_.run(Duration::from_ms(300));
  EXPECT_FALSE(second.has_changes()) << "the first caller still handles the revocation";
  take(first);
  EXPECT_THAT(await_changes(second), ElementsAre(std::pair(kSecond, Change::assigned)));
  EXPECT_THAT(take(second)[kSecond], ElementsAre(6, 7, 8, 9));
}

TEST_F(ManualConsumer, reports_lost_partitions_and_gets_them_assigned_again) {
  GroupConsumer& consumer = add("a");
  consumer.subscribe(std::vector<std::string>{"t"});
  await_changes(consumer);
  take(consumer);
  cluster_.broker().group->fence(0);
  EXPECT_THAT(await_changes(consumer), ElementsAre(std::pair(kFirst, Change::lost), std::pair(kSecond, Change::lost)));
  EXPECT_THAT(await_changes(consumer),
              ElementsAre(std::pair(kFirst, Change::assigned), std::pair(kSecond, Change::assigned)));
  EXPECT_EQ(take(consumer).size(), 2U);
}

TEST_F(ManualConsumer, assign_keeps_the_positions_of_partitions_that_remain) {
  GroupConsumer& consumer = add("a");
  consumer.assign({kFirst});
  EXPECT_THAT(take(consumer)[kFirst], testing::SizeIs(10));
  EXPECT_EQ(consumer.position(kFirst), Offset(10));
  consumer.assign({kFirst, kSecond});
  EXPECT_FALSE(consumer.has_changes()) << "a manual assignment has no rebalance events";
  auto seen = take(consumer);
  EXPECT_EQ(seen.size(), 1U);
  EXPECT_EQ(seen[kSecond].size(), 10U);
  EXPECT_EQ(commit(consumer, kSecond, Offset(4)), ErrorCode::none);
  EXPECT_EQ(cluster_.broker().group->member_count(), 0U);
  consumer.assign({kFirst});
  EXPECT_FALSE(consumer.position(kSecond));
  consumer.assign({kFirst, kSecond});
  EXPECT_THAT(take(consumer)[kSecond], testing::SizeIs(6));
}

TEST_F(ManualConsumer, a_paused_partition_gives_no_records_and_misses_none) {
  GroupConsumer& consumer = add("a");
  consumer.assign({kFirst, kSecond});
  ASSERT_TRUE(cluster_.run_until([&] { return consumer.is_readable(); }));
  GroupConsumer::PollResult taken;
  ASSERT_TRUE(consumer.poll(taken));
  EXPECT_TRUE(consumer.pause(taken.fetched.partition, true));
  EXPECT_FALSE(consumer.deliver({})) << "what was on its way to the caller comes again";
  EXPECT_EQ(take(consumer).size(), 1U);
  EXPECT_TRUE(consumer.pause(taken.fetched.partition, false));
  EXPECT_THAT(take(consumer)[taken.fetched.partition], testing::SizeIs(10));
}

TEST_F(ManualConsumer, commits_the_earlier_offset_after_a_seek_backwards) {
  GroupConsumer& consumer = add("a");
  consumer.assign({kFirst});
  take(consumer);
  const auto commit_all = [&] {
    std::optional<ErrorCode> result;
    consumer.commit(Duration::from_s(1), [&](ErrorCode error) { result = error; });
    EXPECT_TRUE(cluster_.run_until([&] { return result.has_value(); }));
    return cluster_.broker().group->committed.at(kFirst);
  };
  EXPECT_EQ(commit_all(), Offset(10));
  consumer.seek(kFirst, Offset(3));
  EXPECT_EQ(commit_all(), Offset(3));
}

TEST_F(ManualConsumer, a_pattern_matches_topics_that_are_created_later) {
  GroupConsumerOptions options;
  options.member = {.group = "g",
                    .id = "a",
                    .topics = {},
                    .manual_assignment = true,
                    .pattern_refresh_interval = Duration::from_ms(50)};
  GroupConsumer& consumer = cluster_.client().add_consumer(std::move(options));
  consumer.subscribe(Pattern::compile("u.*", {.text_size_max = 9, .program_size_max = 99, .depth_max = 9}).value());
  cluster_.run(Duration::from_ms(300));
  EXPECT_EQ(cluster_.broker().group->member_count(), 0U) << "there is nothing to read";
  cluster_.broker().create_topic("us", 1);
  EXPECT_TRUE(cluster_.run_until([&] { return consumer.owns({"us", PartitionIndex(0)}); }));
}

}  // namespace
}  // namespace ottla
