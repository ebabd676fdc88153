// Bytes that a process has written or checked may leave the page cache, and come back from the disk damaged.
#include <gtest/gtest.h>

#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

// One segment of 40 batches, four in each chunk.
class DamagedRead : public testing::Test {
 protected:
  static constexpr int64_t kBatchCount = 40;
  static constexpr Offset kDamaged{30};

  DamagedRead() {
    for (int64_t i = 0; i < kBatchCount; ++i) world.append(log, {std::string(kChunkSize / 4, 'x')});
    batch_size = log.size() / kBatchCount;
    world.run_until_idle();
  }
  [[nodiscard]] int64_t damaged_position() const { return kDamaged.value() * batch_size + batch_size / 2; }
  void damage() {
    ASSERT_TRUE(world.disk.flip_bit(path, damaged_position(), 0));
    world.disk.drop_cache();
  }
  // As the kernel reads ahead.
  void read_file(int64_t start, int64_t end) {
    std::vector<uint8_t> bytes(static_cast<size_t>(end - start));
    ASSERT_TRUE(read_exactly(*world.disk.open(path, Access::read).value(), start, bytes).ok());
  }
  [[nodiscard]] ReadRequest request(Offset offset, bool may_block = false) const {
    return {.offset = offset, .end = log.log_end(), .size_max = 1, .may_block = may_block};
  }
  void expect_not_served() {
    EXPECT_TRUE(log.reader.read(request(kDamaged)).value().needs_cold_read) << "serves damage";
    ASSERT_TRUE(log.reader.start_cold_read(request(kDamaged)).ok());
    world.run_jobs();
    const auto again = log.reader.read(request(kDamaged, true));
    EXPECT_TRUE(!again.ok() || again->needs_cold_read) << "serves damage";
    world.run_until_idle();
    EXPECT_EQ(text(log.state()), "quarantined");
  }

  LogWorld world{1};
  Log& log = world.create();
  const std::string path = "t-0/" + log.segments.active().file_name();
  int64_t batch_size = 0;
};

TEST_F(DamagedRead, is_not_served_from_a_segment_with_unsynced_batches) {
  damage();
  for (size_t i = 0; i < LatestBatches::kCount; ++i) world.append(log, {"unsynced"});
  read_file(0, damaged_position() - 2 * int64_t{sim::kPageSize});  // the batch's header is in memory
  expect_not_served();
}

// The cold read leaves the damaged bytes in memory, where the other reader has seen good ones.
TEST_F(DamagedRead, is_not_served_from_an_unsynced_segment_that_another_reader_has_checked_during_the_cold_read) {
  world.disk.drop_cache();
  for (size_t i = 0; i < LatestBatches::kCount; ++i) world.append(log, {"unsynced"});
  ASSERT_TRUE(log.reader.start_cold_read(request(kDamaged)).ok());
  EXPECT_EQ(log.reader.read(request(kDamaged, true)).value().records.size, batch_size);
  damage();
  world.run_jobs();
  expect_not_served();
}

TEST_F(DamagedRead, is_not_served_after_it_was_read_ahead_for_another_reader) {
  damage();
  EXPECT_EQ(world.read_once(log, request(Offset(0))).value().records.size, batch_size);
  read_file(0, log.size());
  expect_not_served();
}

TEST_F(DamagedRead, is_not_served_after_it_was_read_ahead_for_a_search) {
  damage();
  ASSERT_TRUE(log.reader.start_offset_for_time(world.wall, log.log_end()).ok());
  world.run_jobs();
  read_file(0, log.size());
  expect_not_served();
}

TEST_F(DamagedRead, a_reader_that_has_waited_gets_its_batch_although_another_read_has_begun) {
  world.disk.drop_cache();
  ASSERT_TRUE(log.reader.start_cold_read(request(Offset(20))).ok());
  world.run_jobs();
  ASSERT_TRUE(log.reader.start_cold_read(request(Offset(0))).ok());
  EXPECT_EQ(log.reader.read(request(Offset(20), true)).value().records.size, batch_size);
}

// A fetch session may come back for its records long after its cold read.
TEST_F(DamagedRead, is_not_served_to_a_reader_that_has_waited_and_comes_late) {
  world.disk.drop_cache();
  ASSERT_TRUE(log.reader.start_cold_read(request(kDamaged)).ok());
  world.run_jobs();
  damage();
  EXPECT_TRUE(log.reader.read(request(kDamaged, true)).value().needs_cold_read) << "serves damage";
  expect_not_served();
}

TEST_F(DamagedRead, is_not_served_after_it_was_read_ahead_for_a_reader_that_has_waited) {
  damage();
  EXPECT_EQ(log.reader.read(request(Offset(20), true)).value().records.size, batch_size);
  read_file(0, log.size());
  expect_not_served();
}

// A reader of committed records has such an end while a transaction is open.
TEST_F(DamagedRead, an_end_far_ahead_in_an_unchecked_segment_does_not_hold_up_the_reader) {
  world.restart();
  const auto read = world.read_once(world.ready(), {.offset = Offset(0), .end = kDamaged, .size_max = 2 * batch_size});
  EXPECT_EQ(read.value().records.size, 2 * batch_size);
}

TEST(UncheckedSegment, is_read_in_steps_that_are_smaller_than_its_batches) {
  LogWorld world(1);
  Log& log = world.create();
  for (int i = 0; i < 4; ++i) world.append(log, {std::string(kChunkSize, 'x'), std::string(kChunkSize, 'y')});
  const int64_t batch_size = log.size() / 4;
  world.restart();
  const auto read = world.read_once(world.ready(), {.offset = Offset(4), .end = Offset(8), .size_max = 1});
  EXPECT_EQ(read.value().first_base, Offset(4));
  EXPECT_EQ(read.value().records.size, batch_size);
}

TEST(ByteRanges, lose_what_is_removed_and_nothing_else) {
  Prng prng(1);
  ByteRanges ranges;
  std::array<bool, 40> expected{};
  for (int step = 0; step < 2'000; ++step) {
    const int64_t start = prng.between(0, 40);
    const int64_t end = prng.between(start, std::min<int64_t>(start + 15, 40));
    const bool adds = prng.chance(1, 2);
    adds ? ranges.add(start, end) : ranges.remove(start, end);
    std::fill(expected.begin() + start, expected.begin() + end, adds);
    for (int64_t at = 0; at < 40; ++at)
      ASSERT_EQ(ranges.covered_until(at), std::find(expected.begin() + at, expected.end(), false) - expected.begin());
  }
}

}  // namespace
}  // namespace ottla::log_testing
