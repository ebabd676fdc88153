// Recovery after a process was killed in the middle of something, or where two files contradict each other.
#include <gtest/gtest.h>

#include "core/cleanup/tests/compacted_log_testing.h"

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
  world.run_until_idle();
  world.now = world.now + Duration::from_s(61);
  world.directory().tick(world.now, world.wall);
  world.run_until_idle();
  world.directory().write_checkpoints();
  world.run_jobs();
  return expected;
}

// A new checkpoint says that the log starts at 20. Its name is in the page cache alone when the process is killed. The
// next startup removes what lies below 20. A power loss then must not bring the old checkpoint back, which lists those
// segments.
TEST(RecoveryEdgeCases, a_log_start_is_durable_before_the_segments_below_it_are_deleted) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    LogWorld world(seed, edge_case_settings());
    const Values expected = fill_and_checkpoint(world, 30);
    ASSERT_TRUE(world.ready().raise_log_start(Offset(20)).ok());
    world.disk.faults().add({.operation = IoOperation::sync_directory, .nth = 1, .path_contains = ""});
    world.directory().write_checkpoints();
    world.run_jobs();
    world.disk.faults().clear();
    world.kill();
    world.jobs.drop_all();
    world.directory().find({"t", PartitionIndex(0)})->load();
    for (uint64_t steps = seed; steps > 0 && world.jobs.count() > 0; --steps) {
      if (auto done = world.jobs.step()) world.directory().completed(done->first, std::move(done->second));
    }
    world.crash();
    Log& log = world.load();
    ASSERT_EQ(text(log.state()), "ready") << log.failure_reason();
    const Values there = world.read(log).values;
    EXPECT_TRUE(log.log_start() == Offset(0) || log.log_start() == Offset(20)) << log.log_start().value();
    EXPECT_EQ(there, Values(expected.lower_bound(log.log_start().value()), expected.end()));
  }
}

// A truncation lowers the recovery point in our checkpoint, and fails to lower it in Kafka's file. The next process
// repeats the truncation. Then our checkpoint is lost, and Kafka's file must not claim more than is there.
TEST(RecoveryEdgeCases, a_truncation_lowers_the_recovery_point_in_all_files) {
  LogWorld world(1, edge_case_settings());
  Values expected = fill_and_checkpoint(world, 30);
  world.disk.faults().add(
      {.operation = IoOperation::rename, .nth = 1, .path_contains = std::string(kRecoveryPointFile)});
  ASSERT_TRUE(world.ready().truncate_to(Offset(10)).ok());
  world.run_jobs();
  world.disk.faults().clear();
  world.kill();
  Log& log = world.ready();
  world.truncate(log, Offset(10));
  world.run_until_idle();
  ASSERT_EQ(text(log.state()), "ready");
  ASSERT_TRUE(world.disk.unlink(kDirectoryCheckpointFile).ok());
  world.crash();
  expected.erase(expected.lower_bound(10), expected.end());
  EXPECT_EQ(text(world.load().state()), "ready") << world.load().failure_reason();
  EXPECT_EQ(world.read(world.load()).values, expected);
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
    ASSERT_TRUE(world.disk.flip_bit("t-0/" + log.active().file_name(), 70, 0));
    world.disk.drop_cache();
    if (sync_fails) {
      world.disk.faults().add({.operation = IoOperation::sync, .nth = 1, .path_contains = ".log"});
      world.append(log, {"unsynced"});
    } else {
      ASSERT_TRUE(log.truncate_to(Offset(290)).ok());
    }
    world.run_until_idle();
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
    ASSERT_TRUE(world.ready().raise_log_start(Offset(1)).ok());
    const std::string path = "t-0/" + world.ready().active().file_name();
    for (int crash = 0; crash <= crash_count; ++crash) {
      ASSERT_EQ(world.ready().epochs().lines().front().start_offset, Offset(1));
      world.directory().write_checkpoints();
      world.run_jobs();
      if (crash == crash_count) {
        ASSERT_TRUE(world.disk.flip_bit(path, world.ready().active().size() - 1, 0));
      }
      world.crash();
    }
    EXPECT_EQ(text(world.load().state()), "quarantined") << "synced records are dropped as a torn tail";
  }
}

// The epochs' file has the new log start, and the checkpoint does not. A follower without epochs would drop its log.
TEST(RecoveryEdgeCases, records_whose_deletion_a_crash_undoes_have_their_epochs) {
  for (const auto& [start, compacts] : {std::pair(20, false), std::pair(30, false), std::pair(30, true)}) {
    SCOPED_TRACE(start);
    LogSettings settings = edge_case_settings();
    settings.compacts = compacts;
    LogWorld world(1, settings);
    fill_and_checkpoint(world, 30);
    Log& log = world.ready();
    ASSERT_TRUE(log.roll().ok());
    world.run_until_idle();
    ASSERT_TRUE(log.raise_log_start(Offset(start)).ok());
    log.seal(world.now, false);
    world.run_jobs();
    world.kill();
    ASSERT_EQ(world.ready().log_start(), Offset(0));
    EXPECT_EQ(world.ready().epochs().at(Offset(0)), world.epoch) << "records have no epoch";
  }
}

// A batch's checksum leaves its offset out.
TEST(RecoveryEdgeCases, a_truncation_does_not_end_at_a_damaged_offset) {
  LogWorld world(1);
  fill_and_checkpoint(world, 300);
  Log& log = world.ready();
  ASSERT_TRUE(world.disk.flip_bit("t-0/" + log.active().file_name(), 5, 0));
  world.disk.drop_cache();
  ASSERT_TRUE(log.truncate_to(Offset(290)).ok());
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
      LogWorld world(changes + 1, settings);
      Log& log = world.create();
      for (int batch = 0; batch < 6; ++batch) world.append(log, {"a", "b", "c"});
      world.run_until_idle();
      world.restart();
      if (offset % 2 == 0) world.read(world.ready());  // the log then continues in a new file
      Log& loaded = world.ready();
      world.disk.cut_power_after(changes);
      ASSERT_TRUE(loaded.truncate_to(Offset(offset)).ok());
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
      LogWorld world(seed, edge_case_settings());
      const int count = seed <= 4 ? 3 : 14;
      fill_and_checkpoint(world, count);
      ASSERT_TRUE(seed % 2 == 0 || world.ready().roll().ok());
      world.run_until_idle();
      if (seed % 4 < 2) world.restart();  // the log is dormant then
      world.disk.cut_power_after(changes);
      ASSERT_TRUE(world.directory().find({"t", PartitionIndex(0)})->restart_at(Offset(count)).ok());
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
  const std::string first = "t-0/" + world.ready().segment(0).file_name();
  const Offset second = world.ready().segment(1).base();
  const size_t segment_count = world.ready().segment_count();
  world.kill();
  ASSERT_TRUE(world.disk.unlink("t-0/" + std::string(kSideFile)).ok());  // Kafka has none
  ASSERT_TRUE(world.disk.create(first + std::string(kSwapSuffix)).ok());
  expected.erase(expected.begin(), expected.lower_bound(second.value()));
  for (int start = 0; start < 3; ++start) {
    SCOPED_TRACE(start);
    ASSERT_EQ(text(world.load().state()), "ready") << world.load().failure_reason();
    EXPECT_EQ(world.read(world.ready()).values, expected);
    EXPECT_EQ(world.ready().segment_count(), segment_count);
    ASSERT_TRUE(world.disk.status(first).ok());
    EXPECT_EQ(world.disk.status(first)->size, 0);
    world.restart();
  }
}

// A crash has left compaction's file and some of its originals, and the replacement note cannot be read. So it is
// unknown which batches count, with the side file or without it.
TEST(RecoveryEdgeCases, a_damaged_replacement_note_beside_originals_is_damage) {
  for (const bool has_side_file : {true, false}) {
    for (const int64_t size : {0, 3, 20, 46}) {
      SCOPED_TRACE(std::to_string(size) + (has_side_file ? " with" : " without"));
      LogSettings settings = CompactedLog::settings();
      settings.file_delete_delay = Duration::from_s(90);
      CompactedLog compacted(1, settings);
      for (int i = 0; i < 60; ++i) compacted.put({"k" + std::to_string(i / 10) + "=" + std::to_string(i)});
      ASSERT_TRUE(compacted.log().roll().ok());
      compacted.world.run_until_idle();
      compacted.merge_up_to(100'000);
      compacted.advance_one_minute();
      compacted.compact();
      ASSERT_GT(compacted.log().pending_deletion_count(), 0U);
      compacted.world.kill();
      const std::string note = "t-0/" + offset_file_name(Offset(0), kReplacementNoteSuffix);
      ASSERT_TRUE(compacted.world.disk.open(note, Access::read_write).value()->truncate(size).ok());
      if (!has_side_file) {
        ASSERT_TRUE(compacted.world.disk.unlink("t-0/" + std::string(kSideFile)).ok());
      }
      EXPECT_EQ(text(compacted.world.load().state()), "quarantined");
    }
  }
}

// A checkpoint knows at which byte of the active segment the recovery point stood. Since then the segment was closed
// and compacted, which made it shorter, and a truncation made it the active one again.
TEST(RecoveryEdgeCases, a_compacted_segment_that_is_active_again_does_not_contradict_an_older_checkpoint) {
  int power_losses = 0;
  for (uint64_t changes = 0;; ++changes) {
    SCOPED_TRACE(changes);
    LogSettings settings = CompactedLog::settings();
    settings.segment_size_max = 4'000;
    CompactedLog compacted(changes + 1, settings);
    for (int i = 0; i < 12; ++i) compacted.put({"k=" + std::to_string(i)});
    compacted.world.run_until_idle();
    compacted.world.directory().write_checkpoints();
    compacted.world.run_jobs();
    const int64_t size = compacted.log().active().size();
    ASSERT_TRUE(compacted.log().roll().ok());
    compacted.put({"k=last"});
    compacted.put({"other=1"});
    compacted.world.run_until_idle();
    compacted.compact();
    ASSERT_LT(compacted.log().segment(0).size(), size);
    compacted.log().seal(compacted.world.now, false);
    compacted.world.run_jobs();
    compacted.world.disk.cut_power_after(changes);
    if (compacted.log().truncate_to(Offset(12)).ok()) compacted.world.run_until_idle();
    if (compacted.world.disk.has_power()) (void)compacted.world.try_append(compacted.log(), {"k=after the cut"}).ok();
    compacted.world.run_until_idle();
    if (compacted.world.disk.has_power()) compacted.world.directory().write_checkpoints();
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
  for (int attempt = 0; attempt < 3 && !log.unload(world.now); ++attempt) world.run_jobs();
  ASSERT_EQ(text(log.state()), "dormant");
  world.ready();
  world.truncate(log, Offset(20));
  world.run_until_idle();
  world.append(log, {"again"});
  EXPECT_EQ(LogWorld::values_of(read->records), before);
}

}  // namespace
}  // namespace ottla::log_testing
