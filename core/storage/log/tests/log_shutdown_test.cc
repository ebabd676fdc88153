// Requests that come during a shutdown, and failures at one.
#include <gtest/gtest.h>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/units.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

using Values = std::map<int64_t, std::string>;

TEST(LogShutdown, appends_and_truncations_are_rejected_during_a_shutdown) {
  LogSettings settings;
  settings.persisted = false;
  for (int steps = 0; steps < 40; ++steps) {
    SCOPED_TRACE(steps);
    LogWorld world(1, settings);
    Log& log = world.create();
    world.append(log, {"a"});
    world.append(log, {"b"});
    world.directory().stop();
    for (int i = 0; i < steps && world.jobs.count() > 0; ++i) {
      if (auto done = world.jobs.step()) world.directory().completed(done->first, std::move(done->second));
    }
    const auto appended = world.try_append(log, {"late"});
    ASSERT_FALSE(appended.ok());
    EXPECT_EQ(appended.error(), LogError::not_ready);
    EXPECT_EQ(log.appender.append_as_follower(world.batch({"late"}, {}, Offset(2), LeaderEpoch(0)), world.wall).error(),
              LogError::not_ready);
    EXPECT_EQ(log.loader.truncate_to(Offset(1)).error(), LogError::not_ready);
    EXPECT_EQ(log.loader.restart_at(Offset(9)).error(), LogError::not_ready);
    EXPECT_EQ(log.segments.raise_log_start(Offset(1)).error(), LogError::not_ready);
    EXPECT_EQ(log.segments.begin_epoch(LeaderEpoch(4)).error(), LogError::not_ready);
    world.run_jobs();
    ASSERT_TRUE(world.directory().stopped());
    world.kill();
    EXPECT_EQ(world.read(world.ready()).values, (Values{{0, "a"}, {1, "b"}}));
    EXPECT_TRUE(world.directory().started_clean);
  }
}

TEST(LogShutdown, is_clean_only_if_what_a_killed_process_has_left_is_durable) {
  LogSettings settings;
  settings.persisted = false;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    const bool can_sync = seed > 2;
    LogWorld world(seed, settings);
    world.append(world.create(), {"acknowledged"});
    world.kill();
    if (!can_sync) world.disk.faults().add({.operation = IoOperation::sync_all, .permanent = true});
    world.restart();
    EXPECT_EQ(world.directory().started_clean, can_sync);
    if (!can_sync) continue;
    world.crash();
    EXPECT_EQ(world.read(world.ready()).values, (Values{{0, "acknowledged"}}));
  }
}

// The page cache may still have the record. A second sync would succeed without writing it.
TEST(LogShutdown, a_restart_without_a_reboot_writes_again_what_a_failed_sync_has_left) {
  LogSettings settings;
  settings.persisted = false;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    LogWorld world(seed, settings);
    world.append(world.create(), {"acknowledged"});
    if (seed % 2 == 0) world.kill();  // then the sync of the load fails
    world.disk.faults().add({.operation = IoOperation::sync, .nth = 1, .path_contains = ".log"});
    Log& failed = world.load();
    world.run_until_idle();
    ASSERT_EQ(text(failed.state()), "offline");
    world.kill();
    EXPECT_TRUE(world.directory().may_have_lost_records());
    const Values found = world.read(world.ready()).values;
    world.crash();
    EXPECT_EQ(world.read(world.ready()).values, found);
  }
}

// The checkpoint was written, so the shutdown was clean and the log's length is known. But the side file is still the
// one of the shutdown before, with a shorter active segment. Recovery must not trust it.
TEST(LogShutdown, an_old_side_file_is_not_trusted_after_a_seal_failed) {
  for (const IoOperation operation :
       {IoOperation::write, IoOperation::sync, IoOperation::rename, IoOperation::create}) {
    for (uint64_t nth = 1; nth <= 8; ++nth) {
      SCOPED_TRACE(std::string(text(operation)) + " " + std::to_string(nth));
      LogWorld world(nth, {});
      world.create();
      Values expected;
      const auto put = [&](int64_t count) {
        for (Log& log = world.ready(); count > 0; --count) {
          const int64_t at = log.log_end().value();
          expected[at] = "record " + std::to_string(at);
          world.append(
              log, {expected[at]},
              {.id = ProducerId(1), .epoch = ProducerEpoch(0), .sequence = Sequence(static_cast<int32_t>(at))});
        }
        world.sync_files();
      };
      put(5);
      world.restart();
      put(5);
      const auto side_file = [&] { return read_whole_file(world.disk, "t-0/ottla.sums", limits::kMiB).value(); };
      const Bytes old_side_file = side_file();
      world.disk.faults().add({.operation = operation, .nth = nth, .path_contains = "t-0"});
      world.directory().stop();
      world.run_jobs();
      ASSERT_TRUE(world.directory().stopped());
      const bool failed = world.disk.faults().hit_count() > 0;
      world.disk.faults().clear();
      const bool has_new_side_file = side_file().view() != old_side_file.view();  // the snapshot comes after it
      world.kill();
      EXPECT_TRUE(world.directory().started_clean);
      EXPECT_EQ(world.read(world.ready()).values, expected);
      if (failed && !has_new_side_file && operation != IoOperation::create) {
        EXPECT_GT(world.marks.count(Mark::side_file_stale), 0U);
      }
      const auto again = world.append(world.ready(), {"again"},
                                      {.id = ProducerId(1), .epoch = ProducerEpoch(0), .sequence = Sequence(9)});
      EXPECT_TRUE(again.duplicate);
      put(1);
      world.crash();
      EXPECT_EQ(world.read(world.ready()).values, expected);
      if (!failed) break;
    }
  }
}

// The log went offline with a new segment whose name is not durable. The shutdown still counts as clean, and does not
// know of that segment.
TEST(LogShutdown, a_shutdown_does_not_record_the_end_of_an_offline_log) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    LogWorld world(seed, {});
    world.append(world.create(), {"first"});
    world.restart();
    Log& log = world.ready();
    ASSERT_TRUE(log.appender.roll().ok());
    world.disk.faults().add({.operation = IoOperation::write, .nth = 1, .path_contains = ".log"});
    world.disk.faults().add({.operation = IoOperation::truncate, .nth = 1, .path_contains = ".log"});
    ASSERT_FALSE(world.try_append(log, {"refused"}).ok());
    ASSERT_EQ(text(log.state()), "offline");
    world.disk.faults().clear();
    world.restart();
    EXPECT_TRUE(world.directory().started_clean);
    Log& again = world.ready();
    world.append(again, {"acknowledged"});
    world.run_until_idle();
    ASSERT_EQ(again.durable_end(), Offset(2));
    world.crash();
    EXPECT_EQ(world.read(world.ready()).values, (Values{{0, "first"}, {1, "acknowledged"}}));
  }
}

}  // namespace
}  // namespace ottla::log_testing
