// Neither crashes nor damage, but conditions that can still cost a log its service: few descriptors, a disk that lacks
// an operation, many producers, and failures that pass.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "core/foundation/model/limits/log.h"
#include "core/storage/log/files/segment_files.h"
#include "core/storage/log/sync/unsynced_batches.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

ProducerFields from(int64_t producer, int32_t sequence, bool transactional = false) {
  return {.id = ProducerId(producer),
          .epoch = ProducerEpoch(0),
          .sequence = Sequence(sequence),
          .transactional = transactional};
}

TEST(LogRobustness, a_disk_without_sync_all_syncs_file_by_file) {
  LogDirectoryOptions options;
  options.sync_all_above = 2;
  LogWorld world(1, {}, options);
  Log& a = world.create("a");
  Log& b = world.create("b");
  world.disk.faults().add({.operation = IoOperation::sync_all, .code = IoError::unsupported, .permanent = true});
  world.append(a, {"x"});
  world.append(b, {"x"});
  world.run_until_idle();
  EXPECT_EQ(a.durable_end(), Offset(1));
  EXPECT_EQ(b.durable_end(), Offset(1));
  world.crash();
  EXPECT_EQ(world.ready("a").log_end(), Offset(1));
  EXPECT_EQ(world.ready("b").log_end(), Offset(1));
}

TEST(LogRobustness, partitions_are_created_and_rolled_with_few_descriptors) {
  sim::SimDiskOptions disk;
  disk.files_open_max = 8;
  LogWorld world(1, {}, {}, disk);
  for (int32_t partition = 0; partition < 12; ++partition) {
    Log& log = world.create("t", partition);
    world.append(log, {"x"});
    world.run_until_idle();
    ASSERT_TRUE(log.appender.roll().ok()) << partition;
    world.run_until_idle();
  }
}

void loads_without(std::string_view file_name) {
  LogDirectoryOptions options;
  options.files_open_max = 16;
  sim::SimDiskOptions disk;
  disk.files_open_max = 64;
  LogWorld world(1, {}, options, disk);
  Log& log = world.create();
  for (int segment = 0; segment < 100; ++segment) {
    world.append(log, {"v" + std::to_string(segment)});
    ASSERT_TRUE(log.appender.roll().ok());
    if (segment % 10 == 9) world.run_until_idle();
  }
  world.run_until_idle();
  world.restart();
  ASSERT_TRUE(world.disk.unlink("t-0/" + std::string(file_name)).ok());
  Log& again = world.load();
  ASSERT_EQ(again.state(), LogState::ready) << world.lines.text();
  EXPECT_EQ(world.read(again).values.size(), 100U);
}

TEST(LogRobustness, more_segments_than_descriptors_are_read_when_the_side_file_is_lost) { loads_without(kSideFile); }
TEST(LogRobustness, more_segments_than_descriptors_are_read_when_the_epochs_are_lost) {
  loads_without(kLeaderEpochFile);
}

TEST(LogRobustness, a_log_that_is_offline_holds_no_files) {
  LogSettings settings;
  settings.persisted = false;
  LogWorld world(1, settings);
  std::vector<Log*> logs;
  for (int32_t partition = 0; partition < 4; ++partition) logs.push_back(&world.create("t", partition));
  for (Log* log : logs) world.append(*log, {"x"});
  world.disk.faults().add({.operation = IoOperation::sync, .permanent = true, .path_contains = ".log"});
  world.run_until_idle();
  world.disk.faults().clear();
  for (int32_t partition = 0; partition < 4; ++partition) {
    ASSERT_EQ(world.directory().find({"t", PartitionIndex(partition)})->state(), LogState::offline);
  }
  EXPECT_EQ(world.directory().files.pinned_count(), 0U);
  EXPECT_EQ(world.directory().files.open_count(), 0U);
}

void push(UnsyncedBatches& batches, int64_t offset, size_t size) {
  batches.push({}, Bytes::copy_of(BytesView::of(std::string(size, 'x'))), Offset(offset));
}

TEST(LogRobustness, an_unsynced_suffix_that_was_too_long_becomes_complete_without_a_pause) {
  UnsyncedBatches batches;
  push(batches, 0, limits::kUnsyncedRetainedMax - 1000);
  EXPECT_TRUE(batches.complete());
  push(batches, 1, 2000);
  EXPECT_FALSE(batches.complete());
  push(batches, 2, 10);
  batches.release(Offset(1));
  EXPECT_FALSE(batches.complete()) << "the batch at 1 is neither kept nor durable";
  push(batches, 3, 10);
  batches.release(Offset(2));
  EXPECT_TRUE(batches.complete());
  EXPECT_EQ(batches.count(), 2U);
}

TEST(LogRobustness, transactions_that_ended_below_the_high_watermark_are_forgotten) {
  LogWorld world(1);
  Log& log = world.create();
  for (int32_t round = 0; round < 100; ++round) {
    world.append(log, {"v"}, from(7, round, true));
    world.end_transaction(log, true, ProducerId(7), ProducerEpoch(0));
  }
  EXPECT_EQ(log.producers().unreplicated_transaction_count(), 100U);
  EXPECT_EQ(log.last_stable_offset(Offset(101)), Offset(100));
  log.advance_high_watermark(Offset(101));
  EXPECT_EQ(log.producers().unreplicated_transaction_count(), 50U);
  EXPECT_EQ(log.last_stable_offset(Offset(101)), Offset(100));
  log.advance_high_watermark(log.log_end());
  EXPECT_EQ(log.producers().unreplicated_transaction_count(), 0U);
  EXPECT_EQ(log.last_stable_offset(log.log_end()), log.log_end());
}

TEST(LogRobustness, the_stable_end_is_never_below_the_log_start) {
  LogWorld world(1);
  Log& log = world.create();
  world.append(log, {"open"}, from(1, 0, true));
  for (int more = 0; more < 5; ++more) world.append(log, {"x"});
  world.run_until_idle();
  EXPECT_EQ(log.last_stable_offset(log.log_end()), Offset(0));
  ASSERT_TRUE(log.segments.raise_log_start(Offset(3)).ok());
  EXPECT_EQ(log.last_stable_offset(log.log_end()), Offset(3));
  EXPECT_EQ(log.last_stable_offset(Offset(2)), Offset(2));
}

// The first seal after a restart writes the side file again. It must keep the producers' windows, whose snapshot is
// still there.
class ProducerWindows : public ::testing::TestWithParam<bool> {};

TEST_P(ProducerWindows, outlive_the_first_seal_after_a_restart) {
  LogWorld world(1);
  const auto minute = [&] {
    world.now = world.now + Duration::from_s(61);
    world.directory().tick(world.now, world.wall);
    world.run_until_idle();
  };
  Log* log = &world.create();
  for (int32_t sequence = 0; sequence < 5; ++sequence) world.append(*log, {"v"}, from(1, sequence));
  ASSERT_TRUE(log->appender.roll().ok());
  world.run_until_idle();
  minute();
  world.append(*log, {"other"});
  world.run_until_idle();
  world.restart();
  log = &world.ready();
  if (GetParam()) {
    world.append(*log, {"cut off"});
    world.run_until_idle();
    world.truncate(*log, Offset(6));
    world.run_until_idle();
  }
  minute();
  world.crash();
  log = &world.ready();
  const auto again = world.try_append(*log, {"v"}, from(1, 1));
  ASSERT_TRUE(again.ok()) << text(again.error().code());
  EXPECT_TRUE(again->duplicate);
  EXPECT_EQ(again->first_offset, Offset(1));
}
INSTANTIATE_TEST_SUITE_P(with_and_without_truncation, ProducerWindows, ::testing::Bool());

// A shutdown writes a snapshot at the log end only if there is none. So a damaged one must be noticed, before the
// batches go from which it can be rebuilt.
TEST(LogRobustness, a_damaged_snapshot_is_rewritten_before_its_batches_are_deleted) {
  LogSettings settings;
  settings.retention_ms = 1000;
  LogWorld world(1, settings);
  world.append(world.create(), {"v"}, from(1, 0));
  world.restart();
  const FilePtr snapshot = world.disk.open("t-0/00000000000000000001.snapshot", Access::read_write).value();
  ASSERT_TRUE(snapshot->write(20, BytesView::of("damaged")).ok());
  world.kill();
  Log* log = &world.ready();
  ASSERT_TRUE(world.try_append(*log, {"v"}, from(1, 0))->duplicate);
  ASSERT_TRUE(log->appender.roll().ok());
  log->sealer.seal(world.now, false);
  world.run_jobs();
  ASSERT_TRUE(log->segments.raise_log_start(Offset(1)).ok());
  ASSERT_EQ(log->segments.release_below_log_start(world.now), 1U);
  world.restart();
  log = &world.ready();
  ASSERT_EQ(log->segments[0].base(), Offset(1));
  const auto again = world.try_append(*log, {"v"}, from(1, 0));
  ASSERT_TRUE(again.ok()) << text(again.error().code());
  EXPECT_TRUE(again->duplicate);
}

// A full disk may reject a thousand appends a second. That is logged once, and once more only after an append has
// succeeded.
TEST(LogRobustness, failing_appends_are_logged_once_until_one_succeeds) {
  LogWorld world(1);
  Log& log = world.create();
  for (size_t time = 1; time <= 2; ++time) {
    world.disk.faults().add({.operation = IoOperation::write, .code = IoError::no_space, .permanent = true});
    for (int i = 0; i < 10; ++i) EXPECT_EQ(world.try_append(log, {"v"}).error(), LogError::no_space);
    EXPECT_EQ(world.lines.count_of("cannot append to a log"), time);
    world.disk.faults().clear();
    world.append(log, {"v"});
  }
}

TEST(LogRobustness, small_segments_do_not_each_get_a_snapshot_of_many_producers) {
  LogWorld world(1);
  Log* log = &world.create();
  for (int64_t producer = 0; producer < 2000; ++producer) world.append(*log, {"v"}, from(producer, 0));
  ASSERT_TRUE(log->appender.roll().ok());
  world.run_until_idle();
  const auto snapshots = [&] {
    world.now = world.now + Duration::from_s(61);
    world.directory().tick(world.now, world.wall);
    world.run_until_idle();
    size_t count = 0;
    for (const DirectoryEntry& entry : world.disk.list("t-0").value()) count += entry.name.ends_with(kSnapshotSuffix);
    return count;
  };
  EXPECT_EQ(snapshots(), 0U) << "150 kB are not worth one";
  for (int more = 0; more < 20; ++more) {
    world.append(*log, {std::string(200'000, 'x')});
    ASSERT_TRUE(log->appender.roll().ok());
  }
  EXPECT_EQ(snapshots(), 1U) << "every 2 MiB are worth one, and the newest stays";
  world.crash();
  log = &world.ready();
  EXPECT_TRUE(world.try_append(*log, {"v"}, from(1999, 0))->duplicate);
}

}  // namespace
}  // namespace ottla::log_testing
