// A follower of a compacted log may get offsets that jump further than an index can express. These tests also let
// operations fail at that point.
#include <gtest/gtest.h>

#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

constexpr Offset kFar{4'000'000'000};

LogResult<> replicate(LogWorld& world, Log& log, const std::string& value, Offset offset) {
  return log.appender.append_as_follower(world.batch({value}, {}, offset, LeaderEpoch(0)), world.wall);
}

TEST(OffsetJump, survives_the_rewrite_after_a_failed_sync) {
  for (const int64_t interval : {0, 4'096}) {
    SCOPED_TRACE(interval);
    LogSettings settings;
    settings.index_interval = interval;
    LogDirectoryOptions options;
    options.copy_size_max = 0;  // so that only memory has the batches
    LogWorld world(1, settings, options);
    Log& log = world.create();
    world.run_until_idle();
    ASSERT_TRUE(replicate(world, log, "a", Offset(0)).ok());
    world.run_until_idle();
    ASSERT_TRUE(replicate(world, log, "b", Offset(1)).ok());
    ASSERT_TRUE(replicate(world, log, "c", kFar).ok());
    ASSERT_TRUE(replicate(world, log, "d", kFar + 1).ok());
    world.disk.faults().add({.operation = IoOperation::sync, .nth = 1, .path_contains = ".log"});
    world.run_until_idle();
    ASSERT_EQ(text(log.state()), "ready");
    EXPECT_GT(world.marks.count(Mark::failed_sync_rescued), 0U);
    ASSERT_EQ(log.durable_end(), kFar + 2);
    world.crash();
    const std::map<int64_t, std::string> expected{{0, "a"}, {1, "b"}, {kFar.value(), "c"}, {kFar.value() + 1, "d"}};
    EXPECT_EQ(world.read(world.ready()).values, expected);
  }
}

TEST(OffsetJump, is_undone_if_its_batch_cannot_be_written) {
  for (const IoOperation operation : {IoOperation::write, IoOperation::create}) {
    SCOPED_TRACE(text(operation));
    LogWorld world(1, {});
    Log& log = world.create();
    world.run_until_idle();
    ASSERT_TRUE(replicate(world, log, "a", Offset(0)).ok());
    world.run_until_idle();
    world.disk.faults().add({.operation = operation, .nth = 1, .path_contains = ".log"});
    ASSERT_FALSE(replicate(world, log, "c", kFar).ok());
    world.disk.faults().clear();
    EXPECT_LE(log.segments.active().base(), log.log_end());
    world.run_until_idle();
    world.directory().checkpoint();
    world.run_until_idle();
    // Nearer batches can follow, and then the far one.
    ASSERT_TRUE(replicate(world, log, "b", Offset(1)).ok());
    ASSERT_TRUE(replicate(world, log, "c", kFar).ok());
    world.run_until_idle();
    world.crash();
    const std::map<int64_t, std::string> expected{{0, "a"}, {1, "b"}, {kFar.value(), "c"}};
    EXPECT_EQ(world.read(world.ready()).values, expected);
  }
}

// If the jump cannot be undone either, nothing may be written to that segment.
TEST(OffsetJump, takes_the_log_offline_if_it_cannot_be_undone) {
  LogWorld world(1, {});
  Log& log = world.create();
  ASSERT_TRUE(replicate(world, log, "a", Offset(0)).ok());
  world.run_until_idle();
  world.disk.faults().add({.operation = IoOperation::write, .nth = 1, .path_contains = ".log"});
  world.disk.faults().add({.operation = IoOperation::unlink, .nth = 1, .path_contains = ".log"});
  ASSERT_FALSE(replicate(world, log, "c", kFar).ok());
  EXPECT_EQ(text(log.state()), "offline");
}

}  // namespace
}  // namespace ottla::log_testing
