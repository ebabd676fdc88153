// Retention of a log whose records a test has aged. All records here have the same timestamp.
#include <gtest/gtest.h>

#include "core/foundation/model/time_advances.h"
#include "core/storage/cleanup/retention.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla {
namespace {

class AgedLog : public testing::Test {
 protected:
  AgedLog() { world_.directory().time_advances = &advances_; }

  void advance_days(int64_t days, int64_t end) {
    const TimeAdvances::Partition partition{log_.topic_id(), PartitionIndex(0)};
    advances_.advance(Duration::from_s(days * 86'400), world_.wall, {{partition, {world_.epoch, Offset(end)}}});
  }
  // Records are kept for seven days.
  int64_t start_after_retention() {
    EXPECT_TRUE(apply_retention(log_, log_.log_end(), world_.wall, world_.now, world_.marks).ok());
    return log_.log_start().value();
  }

  TimeAdvances advances_;
  log_testing::LogWorld world_{1};
  Log& log_ = world_.create();
};

TEST_F(AgedLog, keeps_what_a_leader_appends_between_two_advances) {
  world_.append(log_, {"a"});
  advance_days(4, 1);
  world_.append(log_, {"b"});
  EXPECT_EQ(start_after_retention(), 0);
  advance_days(4, 2);
  EXPECT_EQ(start_after_retention(), 1);
  advance_days(4, 2);
  EXPECT_EQ(start_after_retention(), 2);
}

TEST_F(AgedLog, divides_what_a_follower_gets_at_once) {
  advance_days(8, 2);
  BytesBuffer batches;
  for (int64_t offset = 0; offset < 4; ++offset)
    batches.append(world_.batch({"a"}, {}, Offset(offset), world_.epoch).view());
  ASSERT_TRUE(log_.appender.append_as_follower(batches.freeze(), world_.wall).ok());
  EXPECT_EQ(start_after_retention(), 2);
}

TEST_F(AgedLog, keeps_a_new_record_at_the_offset_of_a_truncated_one) {
  world_.append(log_, {"a"});
  world_.append(log_, {"lost"});
  advance_days(8, 2);
  world_.truncate(log_, Offset(1));
  world_.epoch = LeaderEpoch(1);
  world_.append(log_, {"new"});
  EXPECT_EQ(start_after_retention(), 1);
}

}  // namespace
}  // namespace ottla
