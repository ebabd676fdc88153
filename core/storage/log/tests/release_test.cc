// Segments that leave the log: when their files are unlinked, and what happens to those that were never synced.
#include <gtest/gtest.h>

#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

LogSettings lazy_settings() {
  LogSettings settings;
  settings.persisted = false;
  settings.file_delete_delay = Duration::from_ms(50);
  return settings;
}

bool has_file(LogWorld& world, int64_t base) {
  return world.disk.status("t-0/" + offset_file_name(Offset(base), kLogSuffix)).ok();
}

void advance_time(LogWorld& world, Duration time) {
  world.now = world.now + time;
  world.directory().tick(world.now, world.wall);
  world.directory().sync_due();
  world.run_jobs();
}

// Makes a log of `count` segments with one record each, and an empty one. None of them is synced.
Log& fill_segments(LogWorld& world, int count) {
  Log& log = world.create();
  for (int i = 0; i < count; ++i) {
    world.append(log, {std::to_string(i)});
    EXPECT_TRUE(log.appender.roll().ok());
    advance_time(world, Duration());
  }
  return log;
}

TEST(Release, files_are_unlinked_when_they_are_due_and_not_at_the_next_checkpoint) {
  LogWorld world(1, lazy_settings());
  Log& log = fill_segments(world, 3);
  ASSERT_TRUE(log.segments.raise_log_start(Offset(2)).ok());
  ASSERT_EQ(log.segments.release_below_log_start(world.now), 2U);
  advance_time(world, Duration());  // the journal records the release
  EXPECT_EQ(world.directory().next_deadline(), world.now + Duration::from_ms(50));
  advance_time(world, Duration::from_ms(49));
  EXPECT_TRUE(has_file(world, 0) && has_file(world, 1));
  advance_time(world, Duration::from_ms(1));
  EXPECT_FALSE(has_file(world, 0) || has_file(world, 1));
  EXPECT_TRUE(has_file(world, 2));
  EXPECT_EQ(log.sealer.deletions().count(), 0U);
  // There is no further look, because nothing is left to unlink.
  advance_time(world, Duration::from_s(2));
  EXPECT_GT(world.directory().next_deadline(), world.now + Duration::from_s(5));
}

TEST(Release, files_stay_until_the_journal_has_the_release) {
  LogWorld world(1, lazy_settings());
  Log& log = fill_segments(world, 3);
  world.disk.faults().add({.operation = IoOperation::write,
                           .code = IoError::no_space,
                           .permanent = true,
                           .path_contains = "ottla.journal"});
  ASSERT_TRUE(log.segments.raise_log_start(Offset(2)).ok());
  ASSERT_EQ(log.segments.release_below_log_start(world.now), 2U);
  for (int turn = 0; turn < 3; ++turn) advance_time(world, Duration::from_s(61));
  EXPECT_TRUE(has_file(world, 0) && has_file(world, 1));
  world.disk.faults().clear();
  for (int turn = 0; turn < 2; ++turn) advance_time(world, Duration::from_s(2));
  EXPECT_FALSE(has_file(world, 0) || has_file(world, 1));
}

TEST(Release, lazy_logs_do_not_sync_segments_that_are_deleted_soon) {
  LogWorld world(1, lazy_settings());
  Log& log = fill_segments(world, 3);
  EXPECT_EQ(log.durability.synced_end(), Offset(0));
  const uint64_t synced = world.disk.counters().of(IoOperation::sync);
  ASSERT_TRUE(log.segments.raise_log_start(Offset(2)).ok());
  ASSERT_EQ(log.segments.release_below_log_start(world.now), 2U);
  EXPECT_EQ(world.disk.counters().of(IoOperation::sync), synced);
  EXPECT_EQ(world.marks.count(Mark::released_unsynced), 2U);
  // Segments that stay are synced some time after they closed.
  advance_time(world, Duration::from_s(11));
  EXPECT_EQ(log.durability.synced_end(), Offset(3));
}

TEST(Release, persisted_logs_release_a_segment_only_when_it_is_durable) {
  LogSettings settings = lazy_settings();
  settings.persisted = true;
  LogWorld world(1, settings);
  Log& log = world.create();
  world.append(log, {"a"});
  ASSERT_TRUE(log.appender.roll().ok());
  ASSERT_TRUE(log.segments.raise_log_start(Offset(1)).ok());
  EXPECT_EQ(log.segments.release_below_log_start(world.now), 0U);
  world.run_until_idle();
  EXPECT_EQ(log.segments.release_below_log_start(world.now), 1U);
}

// Cuts the power at every change on the disk: while segments that left the log unsynced are still there, and while some
// of them are gone. Everything that was synced must be there, and nothing may count as damage.
TEST(Release, a_power_loss_at_any_change_leaves_a_valid_log) {
  size_t released = 0;
  for (uint64_t changes = 0, done = 0; done < 3; ++changes) {
    SCOPED_TRACE(changes);
    LogWorld world(changes + 1, lazy_settings());
    Log& log = world.create();
    world.disk.cut_power_after(changes);
    Offset acked;
    std::map<int64_t, std::string> values;
    for (int64_t i = 0; i < 30 && world.disk.has_power(); ++i) {
      const std::string value = std::to_string(i) + std::string(static_cast<size_t>(i % 7) * 400, 'x');
      if (const auto appended = world.try_append(log, {value}); appended.ok()) {
        values[appended->first_offset.value()] = value;
      }
      if (i % 3 == 2) (void)log.appender.roll().ok();
      if (i % 4 != 3) advance_time(world, Duration::from_ms(20));
      if (i % 5 == 4) {
        (void)log.segments.raise_log_start(log.log_end() - 4).ok();
        released += log.segments.release_below_log_start(world.now);
      }
      if (i % 11 == 10) world.run_until_idle();
      if (i % 13 == 12) world.directory().checkpoint();
      if (world.disk.has_power()) acked = log.durability.synced_end();
    }
    if (world.disk.has_power()) ++done;
    world.crash();
    Log& again = world.load();
    ASSERT_EQ(text(again.state()), "ready") << again.failure_reason();
    ASSERT_GE(again.log_end(), acked);
    const auto read = world.read(again);
    ASSERT_FALSE(read.error.has_value());
    for (int64_t at = again.log_start().value(); at < acked.value(); ++at) {
      ASSERT_TRUE(read.values.contains(at)) << at << " of " << acked.value();
      ASSERT_EQ(read.values.at(at), values.at(at));
    }
  }
  EXPECT_GT(released, 100U);
}

}  // namespace
}  // namespace ottla::log_testing
