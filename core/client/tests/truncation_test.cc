// A consumer whose partition loses records that it has read, as after an unclean election.
#include <gmock/gmock.h>

#include "core/client/consumer/group_consumer.h"
#include "core/client/tests/fake_broker_testing.h"

namespace ottla::truncation_test {
namespace {

const TopicPartition kPartition{"t", PartitionIndex(0)};

// Each record is one letter, in a batch of its own.
class Truncation : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.broker().create_topic("t", 1);
    cluster_.broker().group.emplace();
    write("abcde");
  }

  client_testing::FakePartition& log() { return cluster_.broker().partition("t", 0); }
  void write(std::string_view letters) {
    for (size_t at = 0; at < letters.size(); ++at) {
      const RecordToAppend record{.timestamp = Timestamp::from_ms(1), .value = BytesView::of(letters.substr(at, 1))};
      ASSERT_EQ(producer_.append(kPartition, record, 0), ErrorCode::none);
      ASSERT_TRUE(cluster_.run_until([&] { return producer_.idle(); }));
    }
  }
  // A new leader has the records below `end`, and appends these.
  void elect(int64_t end, std::string_view letters) {
    log().epoch = LeaderEpoch(log().epoch.value() + 1);
    log().end = Offset(end);
    std::erase_if(log().batches,
                  [&](const Bytes& batch) { return BatchView::only(batch)->base_offset() >= log().end; });
    cluster_.client().admin().refresh_metadata();
    write(letters);
  }

  void open(GroupConsumerOptions options = {}) {
    if (consumer_ != nullptr) {
      consumer_->leave();
      ASSERT_TRUE(cluster_.run_until([&] { return consumer_->has_left(); }));
    }
    options.member = {.group = "g", .id = "m" + std::to_string(++members_), .topics = {"t"}};
    options.commit_interval = Duration::from_ms(100);
    consumer_ = &cluster_.client().add_consumer(std::move(options));
  }
  // What comes within a second. It acknowledges the records below `ack_end`.
  std::string read(int64_t ack_end = INT64_MAX) {
    std::string letters;
    for (int i = 0; i < 1000 && !consumer_->reached_all_end_offsets(); ++i) {
      cluster_.run(Duration::from_ms(1));
      GroupConsumer::PollResult taken;
      if (!consumer_->poll(taken)) continue;
      if (taken.fetched.truncated_to) {
        consumer_->fetch_again();
        return letters + "truncated to " + std::to_string(taken.fetched.truncated_to->offset.value());
      }
      std::vector<int64_t> offsets;
      const auto visit = [&](const BatchView&, const RecordView& record) {
        offsets.push_back(record.offset().value());
        letters += record.value()->text();
      };
      EXPECT_TRUE(for_each_record(taken.fetched, scratch_, visit).ok());
      EXPECT_TRUE(consumer_->deliver(offsets));
      consumer_->store_offset(kPartition, Offset(ack_end));
    }
    return letters;
  }
  int64_t committed() { return cluster_.broker().group->committed.at(kPartition).value(); }

  client_testing::FakeCluster cluster_{1};
  Producer& producer_ = cluster_.client().add_producer({.linger = Duration()});
  GroupConsumer* consumer_ = nullptr;
  DecompressionScratch scratch_;
  int members_ = 0;
};

TEST_F(Truncation, moves_a_consumer_and_its_group_back_to_where_the_log_diverges) {
  open();
  ASSERT_EQ(read(), "abcde");
  elect(2, "X");
  EXPECT_EQ(read(), "X");
  EXPECT_EQ(committed(), 3);
  const auto reported = consumer_->take_truncations().at(kPartition);
  EXPECT_EQ(std::pair(reported.from, reported.to), std::pair(Offset(5), Offset(2)));
}

TEST_F(Truncation, is_found_after_the_log_has_grown_past_the_position) {
  open();
  ASSERT_EQ(read(), "abcde");
  consumer_->pause(kPartition, true);
  elect(3, "WXYZ");
  consumer_->pause(kPartition, false);
  EXPECT_EQ(read(), "WXYZ") << "records are skipped";
}

TEST_F(Truncation, is_found_by_the_next_member) {
  open();
  ASSERT_EQ(read(), "abcde");
  consumer_->leave();
  elect(3, "WXYZ");
  open();
  EXPECT_EQ(read(), "WXYZ") << "records are skipped";
}

TEST_F(Truncation, is_found_by_a_bounded_read_that_seems_to_be_at_its_end) {
  open();
  ASSERT_EQ(read(), "abcde");
  consumer_->leave();
  elect(3, "XY");
  open({.member = {}, .is_unbounded = false});
  EXPECT_EQ(read(), "XY");
  EXPECT_TRUE(consumer_->reached_all_end_offsets());
}

TEST_F(Truncation, is_found_by_a_consumer_that_began_at_the_end) {
  open({.member = {}, .reset = {.at = kOffsetLatest}});
  ASSERT_EQ(read(), "");
  consumer_->pause(kPartition, true);
  elect(4, "XYZ");
  consumer_->pause(kPartition, false);
  EXPECT_EQ(read(), "XYZ");
}

TEST_F(Truncation, is_an_error_without_auto_offset_reset_until_the_caller_seeks) {
  cluster_.broker().group->committed[kPartition] = Offset(0);
  open({.member = {}, .reset = {.at = std::nullopt}});
  ASSERT_EQ(read(), "abcde");
  elect(3, "XYZ");
  EXPECT_EQ(read(), "truncated to 3");
  EXPECT_EQ(read(), "truncated to 3");
  ASSERT_TRUE(consumer_->seek(kPartition, Offset(5)));
  EXPECT_EQ(read(), "Z");
}

TEST_F(Truncation, is_not_reported_after_clean_elections) {
  open();
  elect(5, "fg");
  elect(7, "");
  ASSERT_EQ(read(4), "abcdefg");
  EXPECT_EQ(cluster_.broker().group->committed_epochs.at(kPartition), LeaderEpoch(3)) << "that of record 3";
  open();
  EXPECT_EQ(read(), "efg");
  open({.member = {}, .is_unbounded = false});
  EXPECT_EQ(read(), "");
  EXPECT_TRUE(consumer_->reached_all_end_offsets());
  EXPECT_THAT(consumer_->take_truncations(), testing::IsEmpty());
}

TEST_F(Truncation, is_not_reported_for_an_epoch_without_records) {
  elect(5, "");
  open({.member = {}, .reset = {.at = kOffsetLatest}});
  ASSERT_EQ(read(), "");
  elect(5, "fg");
  EXPECT_EQ(read(), "fg");
  EXPECT_THAT(consumer_->take_truncations(), testing::IsEmpty());
}

TEST_F(Truncation, is_not_reported_for_a_committed_epoch_that_the_partition_never_had) {
  cluster_.broker().group->committed[kPartition] = Offset(3);
  cluster_.broker().group->committed_epochs[kPartition] = LeaderEpoch(99);
  open();
  EXPECT_EQ(read(), "de");
}

TEST_F(Truncation, is_not_reported_for_a_topic_that_was_created_again) {
  open();
  ASSERT_EQ(read(), "abcde");
  consumer_->pause(kPartition, true);
  const auto old = log();
  cluster_.broker().create_topic("t", 1);
  log().batches = {old.batches[0], old.batches[1]};
  log().end = Offset(2);
  consumer_->pause(kPartition, false);
  EXPECT_EQ(read(), "ab");
}

TEST_F(Truncation, is_found_by_the_next_member_if_lost_records_are_committed_afterwards) {
  open({.member = {}, .auto_commit = false});
  ASSERT_EQ(read(), "abcde");
  elect(3, "");
  ASSERT_EQ(read(), "");
  consumer_->commit(kPartition, Offset(5), Duration::from_s(1), [](ErrorCode) {});
  cluster_.run(Duration::from_s(1));
  ASSERT_EQ(committed(), 5);
  write("XYZ");
  open();
  EXPECT_EQ(read(), "XYZ");
}

TEST_F(Truncation, a_commit_in_flight_does_not_keep_the_group_from_moving_back) {
  open();
  ASSERT_EQ(read(0), "abcde");
  consumer_->store_offset(kPartition, Offset(5));
  consumer_->commit(Duration::from_s(1), [](ErrorCode error) { EXPECT_EQ(error, ErrorCode::none); });
  ASSERT_TRUE(consumer_->seek(kPartition, Offset(1)));
  EXPECT_EQ(read(3), "bcde");
  EXPECT_EQ(committed(), 3);
}

}  // namespace
}  // namespace ottla::truncation_test
