// Recovery after a process was killed in the middle of something, or where two files contradict each other.
#include <gtest/gtest.h>

#include "core/storage/cleanup/tests/compacted_log_testing.h"
#include "core/storage/log/tests/load/recovery_testing.h"

namespace ottla::log_testing {
namespace {

using Values = std::map<int64_t, std::string>;

LogSettings edge_case_settings() {
  LogSettings settings;
  settings.segment_size_max = 400;
  settings.file_delete_delay = Duration();
  return settings;
}

Values fill_and_checkpoint(LogWorld& world, int count) {
  Values expected;
  Log& log = world.create();
  for (int i = 0; i < count; ++i) {
    expected[i] = "record " + std::to_string(i);
    world.append(log, {expected[i]});
  }
  recovery_testing::checkpoint(world);
  return expected;
}

// A frame says that the log starts at 20. It is in the page cache alone when the process is killed. The next startup
// removes what lies below 20. A power loss then must not take the frame away, because the ones before list those
// segments.
TEST(RecoveryEdgeCases, a_log_start_is_durable_before_the_segments_below_it_are_deleted) {
  int raised_count = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    LogWorld world(seed, edge_case_settings(), recovery_testing::small_journal());
    const Values expected = fill_and_checkpoint(world, 30);
    ASSERT_TRUE(world.ready().segments.raise_log_start(Offset(20)).ok());
    ASSERT_GT(world.ready().segments.release_below_log_start(world.now), 0U);
    world.disk.faults().add({.operation = IoOperation::sync, .permanent = true, .path_contains = "ottla.journal"});
    world.directory().sync();
    world.run_jobs();
    world.disk.faults().clear();
    world.kill();
    Log& found = *world.directory().find({"t", PartitionIndex(0)});
    const Offset log_start = found.log_start();
    ASSERT_TRUE(log_start == Offset(0) || log_start == Offset(20)) << log_start.value();
    raised_count += log_start == Offset(20) ? 1 : 0;
    found.loader.load();
    for (uint64_t steps = seed; steps > 0 && world.jobs.count() > 0; --steps) {
      if (auto done = world.jobs.step()) world.directory().completed(done->first, std::move(done->second));
    }
    world.crash();
    Log& log = world.load();
    ASSERT_EQ(text(log.state()), "ready") << log.failure_reason();
    const Values there = world.read(log).values;
    EXPECT_EQ(log.log_start(), log_start) << "a crash undoes what a start has found";
    EXPECT_EQ(there, Values(expected.lower_bound(log.log_start().value()), expected.end()));
  }
  EXPECT_GT(raised_count, 10) << "the page cache seldom keeps the frame";
}

// The journal is lost after a truncation. Neither Kafka's recovery point nor the side file may then claim more than is
// there. If the truncation cannot write the side file, the next seal does.
TEST(RecoveryEdgeCases, a_truncation_lowers_the_synced_end_in_all_files) {
  for (const bool write_fails : {false, true}) {
    SCOPED_TRACE(write_fails);
    LogWorld world(1, edge_case_settings());
    Values expected = fill_and_checkpoint(world, 30);
    world.restart();
    if (write_fails)
      world.disk.faults().add({.operation = IoOperation::rename, .path_contains = std::string(kSideFile)});
    world.truncate(world.ready(), Offset(10));
    ASSERT_EQ(world.marks.count(Mark::change_not_noted), write_fails ? 1U : 0U);
    world.kill();
    ASSERT_EQ(world.ready().log_end(), Offset(10));
    if (write_fails) recovery_testing::checkpoint(world);
    recovery_testing::unlink_journal(world.disk);
    world.crash();
    expected.erase(expected.lower_bound(10), expected.end());
    ASSERT_EQ(text(world.load().state()), "ready") << world.load().failure_reason();
    EXPECT_EQ(world.read(world.load()).values, expected);
  }
}

// The truncation has begun when the power fails. Either a leader has asked for it, or a sync has failed.
TEST(RecoveryEdgeCases, old_damage_is_no_torn_tail_after_a_truncation) {
  for (const bool sync_fails : {false, true}) {
    SCOPED_TRACE(sync_fails);
    LogSettings settings;
    settings.persisted = true;
    LogWorld world(1, settings);
    fill_and_checkpoint(world, 300);
    Log& log = world.ready();
    ASSERT_TRUE(world.disk.flip_bit("t-0/" + log.segments.active().file_name(), 70, 0));
    world.disk.drop_cache();
    if (sync_fails) {
      world.disk.faults().add({.operation = IoOperation::sync, .nth = 1, .path_contains = ".log"});
      world.append(log, {"unsynced"});
      world.directory().sync_files();
    } else {
      ASSERT_TRUE(log.loader.truncate_to(Offset(290)).ok());
    }
    world.run_until_idle();
    ASSERT_EQ(world.disk.faults().hit_count(), sync_fails ? 1U : 0U);
    world.crash();
    EXPECT_EQ(text(world.load().state()), "quarantined") << "synced records are dropped as a torn tail";
  }
}

// The epochs' file still begins at the old log start, also after a recovery.
TEST(RecoveryEdgeCases, old_damage_is_no_torn_tail_after_the_log_start_rose) {
  for (const int crash_count : {0, 1}) {
    SCOPED_TRACE(crash_count);
    LogWorld world(1);
    fill_and_checkpoint(world, 300);
    ASSERT_TRUE(world.ready().segments.raise_log_start(Offset(1)).ok());
    const std::string path = "t-0/" + world.ready().segments.active().file_name();
    for (int crash = 0; crash <= crash_count; ++crash) {
      ASSERT_EQ(world.ready().epochs().lines().front().start_offset, Offset(1));
      world.run_until_idle();
      if (crash == crash_count) {
        ASSERT_TRUE(world.disk.flip_bit(path, world.ready().segments.active().size() - 1, 0));
      }
      world.crash();
    }
    EXPECT_EQ(text(world.load().state()), "quarantined") << "synced records are dropped as a torn tail";
  }
}

// The epochs' file has the new log start, and the journal does not. A follower without epochs would drop its log.
TEST(RecoveryEdgeCases, records_whose_deletion_a_crash_undoes_have_their_epochs) {
  for (const auto& [start, compacts] : {std::pair(20, false), std::pair(30, false), std::pair(30, true)}) {
    SCOPED_TRACE(start);
    LogSettings settings = edge_case_settings();
    settings.compacts = compacts;
    LogWorld world(1, settings);
    fill_and_checkpoint(world, 30);
    Log& log = world.ready();
    ASSERT_TRUE(log.appender.roll().ok());
    world.run_until_idle();
    ASSERT_TRUE(log.segments.raise_log_start(Offset(start)).ok());
    ASSERT_TRUE(log.sealer.seal(world.now, false).has_value());
    world.run_jobs();
    world.kill();
    ASSERT_EQ(world.ready().log_start(), Offset(0));
    EXPECT_EQ(world.ready().epochs().at(Offset(0)), world.epoch) << "records have no epoch";
  }
}

// A leader appends nothing in its epoch. As a follower it then gets more batches of the epoch before.
TEST(RecoveryEdgeCases, a_tail_continues_the_epoch_before_one_without_batches) {
  for (const int64_t gap : {0, 3}) {
    SCOPED_TRACE(gap);
    LogWorld world(1);
    Log& log = world.create();
    world.append(log, {"a"});
    world.epoch = LeaderEpoch(4);
    world.append(log, {"b"});
    ASSERT_TRUE(log.segments.begin_epoch(LeaderEpoch(5)).ok());
    world.sync_files();
    ASSERT_EQ(log.manifest().epochs.latest(), LeaderEpoch(5));
    world.truncate(log, log.log_end());
    ASSERT_TRUE(log.appender.append_as_follower(world.batch({"c"}, {}, Offset(2 + gap), world.epoch), world.wall).ok());
    world.kill();
    ASSERT_EQ(world.ready().log_end(), Offset(3 + gap));
    EXPECT_EQ(world.ready().epochs().at(Offset(1)), world.epoch) << "records have another epoch";
    EXPECT_EQ(world.ready().epochs().latest(), world.epoch);
  }
}

// The batches that are written again begin below the log start, and so does their epoch.
TEST(RecoveryEdgeCases, records_behind_a_rewritten_log_start_have_their_epoch) {
  LogDirectoryOptions options;
  options.copy_size_max = 0;
  LogWorld world(1, {}, options);
  Log& log = world.create();
  world.append(log, {"a", "b"});
  ASSERT_TRUE(log.segments.raise_log_start(Offset(2)).ok());
  world.disk.faults().add({.operation = IoOperation::sync, .path_contains = ".log"});
  world.sync_files();
  ASSERT_EQ(world.marks.count(Mark::failed_sync_rescued), 1U);
  world.append(log, {"c"});
  world.sync_files();
  world.kill();
  EXPECT_EQ(world.ready().epochs().at(Offset(2)), world.epoch) << "records have no epoch";
}

// A batch's checksum leaves its offset out.
TEST(RecoveryEdgeCases, a_truncation_does_not_end_at_a_damaged_offset) {
  LogWorld world(1);
  fill_and_checkpoint(world, 300);
  Log& log = world.ready();
  ASSERT_TRUE(world.disk.flip_bit("t-0/" + log.segments.active().file_name(), 5, 0));
  world.disk.drop_cache();
  ASSERT_TRUE(log.loader.truncate_to(Offset(290)).ok());
  world.run_until_idle();
  EXPECT_EQ(text(log.state()), "quarantined") << "the log ends at " << log.log_end().value();
}

// The new end is below the requested offset when a batch holds that offset.
TEST(RecoveryEdgeCases, a_truncation_in_the_active_segment_survives_a_power_loss_at_each_step) {
  for (int64_t offset = 1; offset < 18; ++offset) {
    for (uint64_t changes = 0;; ++changes) {
      SCOPED_TRACE(std::to_string(offset) + " after " + std::to_string(changes));
      LogSettings settings;
      settings.persisted = true;
      settings.index_interval = 100;
      LogWorld world(changes + 1, settings, recovery_testing::small_journal());
      Log& log = world.create();
      for (int batch = 0; batch < 6; ++batch) world.append(log, {"a", "b", "c"});
      world.run_until_idle();
      world.restart();
      if (offset % 2 == 0) world.read(world.ready());  // the log then continues in a new file
      Log& loaded = world.ready();
      world.disk.cut_power_after(changes);
      ASSERT_TRUE(loaded.loader.truncate_to(Offset(offset)).ok());
      world.run_until_idle();
      ASSERT_NE(text(loaded.state()), "quarantined") << loaded.failure_reason();
      if (world.disk.has_power()) (void)world.try_append(loaded, {"new"}).ok();
      world.run_until_idle();
      const bool is_done = world.disk.has_power();
      world.crash();
      ASSERT_EQ(text(world.load().state()), "ready") << world.load().failure_reason();
      const int64_t kept = offset / 3 * 3;
      const auto count = std::ssize(world.read(world.ready()).values);
      EXPECT_TRUE(count == kept + 1 || (!is_done && (count == kept || count == 18))) << count;
      if (is_done) break;
    }
  }
}

// The leader has deleted all records. The follower may be elected after the crash, and must not use an offset again.
TEST(RecoveryEdgeCases, a_full_truncation_at_the_log_end_keeps_that_end_in_a_power_loss) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    for (uint64_t changes = 0;; ++changes) {
      SCOPED_TRACE(std::to_string(seed) + " after " + std::to_string(changes));
      LogWorld world(seed, edge_case_settings(), recovery_testing::small_journal());
      const int count = seed <= 4 ? 3 : 14;
      fill_and_checkpoint(world, count);
      ASSERT_TRUE(seed % 2 == 0 || world.ready().appender.roll().ok());
      world.run_until_idle();
      if (seed % 4 < 2) world.restart();  // the log is dormant then
      world.disk.cut_power_after(changes);
      ASSERT_TRUE(world.directory().find({"t", PartitionIndex(0)})->loader.restart_at(Offset(count)).ok());
      world.run_until_idle();
      const bool is_done = world.disk.has_power();
      world.crash();
      ASSERT_EQ(text(world.load().state()), "ready") << world.load().failure_reason();
      ASSERT_EQ(world.ready().log_end().value(), count) << "the log end has fallen";
      if (!is_done) continue;
      EXPECT_EQ(world.ready().log_start().value(), count);
      break;
    }
  }
}

// Kafka's compaction can remove every batch of a segment. It was killed before the empty file took the segment's place.
TEST(RecoveryEdgeCases, an_empty_swap_takes_the_place_of_one_segment) {
  LogWorld world(1, edge_case_settings());
  Values expected = fill_and_checkpoint(world, 30);
  const std::string first = "t-0/" + world.ready().segments[0].file_name();
  const Offset second = world.ready().segments[1].base();
  const size_t segment_count = world.ready().segments.count();
  recovery_testing::stop(world);
  recovery_testing::mark_used_by_kafka(world.disk);
  ASSERT_TRUE(world.disk.unlink(kCleanShutdownFile).ok());
  ASSERT_TRUE(world.disk.create(first + std::string(kSwapSuffix)).ok());
  world.kill();
  expected.erase(expected.begin(), expected.lower_bound(second.value()));
  for (int start = 0; start < 3; ++start) {
    SCOPED_TRACE(start);
    ASSERT_EQ(text(world.load().state()), "ready") << world.load().failure_reason();
    EXPECT_EQ(world.read(world.ready()).values, expected);
    EXPECT_EQ(world.ready().segments.count(), segment_count);
    ASSERT_TRUE(world.disk.status(first).ok());
    EXPECT_EQ(world.disk.status(first)->size, 0);
    world.restart();
  }
}

// A checkpoint of the journal has the size of the active segment. Since then the segment was closed and compacted,
// which made it shorter, and a truncation made it the active one again.
TEST(RecoveryEdgeCases, a_compacted_segment_that_is_active_again_does_not_contradict_an_older_checkpoint) {
  int power_losses = 0;
  for (uint64_t changes = 0;; ++changes) {
    SCOPED_TRACE(changes);
    LogSettings settings = CompactedLog::settings();
    settings.segment_size_max = 4'000;
    CompactedLog compacted(changes + 1, settings);
    for (int i = 0; i < 12; ++i) compacted.put({"k=" + std::to_string(i)});
    recovery_testing::checkpoint(compacted.world);
    const int64_t size = compacted.log().segments.active().size();
    ASSERT_TRUE(compacted.log().appender.roll().ok());
    compacted.put({"k=last"});
    compacted.put({"other=1"});
    compacted.world.run_until_idle();
    compacted.compact();
    ASSERT_LT(compacted.log().segments[0].size(), size);
    compacted.log().sealer.seal(compacted.world.now, false);
    compacted.world.run_jobs();
    compacted.world.disk.cut_power_after(changes);
    if (compacted.log().loader.truncate_to(Offset(12)).ok()) compacted.world.run_until_idle();
    if (compacted.world.disk.has_power()) (void)compacted.world.try_append(compacted.log(), {"k=after the cut"}).ok();
    compacted.world.run_until_idle();
    if (compacted.world.disk.has_power()) compacted.world.directory().checkpoint();
    compacted.world.run_jobs();
    const bool done = compacted.world.disk.has_power();
    for (int crash = 0; crash < 2; ++crash) {
      compacted.world.crash();
      ASSERT_EQ(text(compacted.ready().state()), "ready");
      const ByKey values = compacted.committed();
      ASSERT_TRUE(values.contains("k"));
      EXPECT_TRUE(values.at("k") == "last" || values.at("k") == "11" || values.at("k") == "after the cut");
      if (done) {
        EXPECT_EQ(values, (ByKey{{"k", "after the cut"}}));
      }
    }
    if (done) break;
    ++power_losses;
  }
  std::printf("%d power losses\n", power_losses);
  EXPECT_GT(power_losses, 10);
}

// A truncation leaves the bytes that a reader holds in the old file. They must stay even if the log is unloaded and is
// truncated there again.
TEST(RecoveryEdgeCases, a_slice_outlives_a_truncation_an_unload_and_another_truncation) {
  LogWorld world(1);
  fill_and_checkpoint(world, 30);
  Log& log = world.ready();
  const auto read = world.read_once(log, {.offset = Offset(0), .end = Offset(30), .size_max = 1 << 20});
  ASSERT_TRUE(read.ok());
  const Values before = LogWorld::values_of(read->records);
  ASSERT_EQ(before.size(), 30U);
  world.truncate(log, Offset(20));
  world.append(log, {"in a new file"});
  world.run_until_idle();
  for (int attempt = 0; attempt < 3 && !log.unload(world.now); ++attempt) world.run_until_idle();
  ASSERT_EQ(text(log.state()), "dormant");
  world.ready();
  world.truncate(log, Offset(20));
  world.run_until_idle();
  world.append(log, {"again"});
  EXPECT_EQ(LogWorld::values_of(read->records), before);
}

}  // namespace
}  // namespace ottla::log_testing
