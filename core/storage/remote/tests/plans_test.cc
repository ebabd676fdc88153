#include "core/storage/remote/plans.h"

#include <gtest/gtest.h>

namespace ottla::remote::plans_test {
namespace {

// Each segment has 10 offsets and 100 bytes, and its largest timestamp is 100 times its end.
std::vector<SegmentInfo> segments(int64_t start, int64_t end) {
  std::vector<SegmentInfo> all;
  for (; start < end; start += 10) {
    all.push_back({.base = Offset(start),
                   .end = Offset(start + 10),
                   .size = 100,
                   .largest_timestamp = Timestamp::from_ms(100 * (start + 10))});
  }
  return all;
}

class UploadPlan : public testing::Test {
 protected:
  [[nodiscard]] int64_t end() const { return plan_upload(inputs, settings).value_or(Offset(-1)).value(); }

  const std::vector<SegmentInfo> waiting = segments(0, 40);
  UploadInputs inputs{waiting, Offset(30), Offset(0), Duration(), Timestamp::from_ms(4000), 1000, Duration::from_s(60)};
  TieringSettings settings;
};

TEST_F(UploadPlan, takes_closed_segments_at_once) {
  EXPECT_EQ(end(), 30);
  inputs.closed_end = Offset(0);
  EXPECT_EQ(end(), -1);
}

TEST_F(UploadPlan, takes_the_active_segment_when_its_records_are_many_old_or_awaited) {
  const UploadInputs before = inputs;
  inputs.size_due = 400;
  EXPECT_EQ(end(), 40);
  inputs = before;
  inputs.waiting_time = *inputs.time_due;
  EXPECT_EQ(end(), 40);
  inputs = before;
  inputs.wall = inputs.wall + *inputs.time_due;
  EXPECT_EQ(end(), 40);
  inputs = before;
  inputs.urgent_end = Offset(31);
  EXPECT_EQ(end(), 40);
}

TEST_F(UploadPlan, takes_a_long_backlog_in_parts) {
  inputs.size_due = 150;
  EXPECT_EQ(end(), 20);
}

TEST_F(UploadPlan, waits_for_the_copy_lag_unless_local_retention_needs_the_upload) {
  inputs.waiting_time = *inputs.time_due;
  settings.copy_lag_ms = 2000;
  EXPECT_EQ(end(), 20);
  settings.copy_lag_size = 100;
  EXPECT_EQ(end(), 30);
  settings.copy_lag_ms = settings.copy_lag_size = -1;
  EXPECT_EQ(end(), -1);
  inputs.urgent_end = Offset(10);
  EXPECT_EQ(end(), 10);
}

TEST_F(UploadPlan, takes_nothing_while_copying_is_disabled) {
  settings.copies = false;
  inputs.urgent_end = Offset(40);
  EXPECT_EQ(end(), -1);
}

// The bucket has the offsets below 30 in three spans, and two more segments are local.
class RetentionOfBothTiers : public testing::Test {
 protected:
  RetentionOfBothTiers() {
    for (const SegmentInfo& segment : segments(0, 30))
      spans.push_back({segment.end, LeaderEpoch(0), segment.size, segment.largest_timestamp});
    log.root = {.upload = {Offset(30), 1, {}}, .all = spans.back(), .oldest = spans.front()};
    log.root.all.size = 300;
  }
  [[nodiscard]] int64_t start(RetentionLimits limits) const {
    return plan_log_start({log, spans, local, high_watermark, Timestamp::from_ms(6000), &ages}, limits).value();
  }

  RemoteLog log;
  std::vector<RemoteSpan> spans;
  const std::vector<SegmentInfo> local = segments(30, 50);
  Offset high_watermark{50};
  RecordAges ages;
};

TEST_F(RetentionOfBothTiers, deletes_by_size_and_by_time_in_both_tiers) {
  EXPECT_EQ(start({}), 0);
  EXPECT_EQ(start({.size = 401}), 0);
  EXPECT_EQ(start({.size = 400}), 10);
  EXPECT_EQ(start({.size = 300}), 20);
  EXPECT_EQ(start({.size = 100}), 40);
  EXPECT_EQ(start({.ms = 5000}), 0);
  EXPECT_EQ(start({.ms = 3999}), 20);
  EXPECT_EQ(start({.ms = 0}), 50);
  high_watermark = Offset(45);
  EXPECT_EQ(start({.ms = 0}), 40);
}

TEST_F(RetentionOfBothTiers, deletes_the_oldest_span_or_all_without_the_root) {
  spans.clear();
  EXPECT_EQ(start({.ms = 3999}), 10);
  EXPECT_EQ(start({.size = 300}), 10);
  EXPECT_EQ(start({.ms = 2999}), 30);
  EXPECT_EQ(start({.size = 100}), 40);
}

TEST_F(RetentionOfBothTiers, does_not_count_deleted_records_that_the_root_still_has) {
  log.start = Offset(25);
  EXPECT_EQ(start({.size = 201}), 25);
  EXPECT_EQ(start({.ms = 2999}), 30);
}

TEST_F(RetentionOfBothTiers, counts_the_time_that_a_test_has_added) {
  ages.add({LeaderEpoch(0), Offset(20)}, Duration::from_s(100));
  EXPECT_EQ(start({.ms = 60'000}), 20);
}

}  // namespace
}  // namespace ottla::remote::plans_test
