#include "core/storage/log/log_directory.h"

#include <gtest/gtest.h>

#include "core/storage/log/read/offset_for_time.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

using Values = std::map<int64_t, std::string>;

TEST(LogDirectory, starts_ten_thousand_partitions_from_the_journal_and_opens_nothing_else) {
  LogWorld world(3);
  for (int i = 0; i < 10'000; ++i) world.append(world.create("t", i), {"a"});
  world.directory().stop();
  for (; !world.directory().stopped(); world.run_jobs()) world.directory().tick(world.now, world.wall);
  for (const bool is_clean : {true, false}) {
    const sim::SimCounters before = world.disk.counters();
    world.kill();
    EXPECT_EQ(world.directory().started_clean, is_clean);
    // After an unclean stop the journal is opened once more, to make its last frame durable.
    EXPECT_EQ(world.disk.counters().of(IoOperation::open) - before.of(IoOperation::open), is_clean ? 1U : 2U);
    EXPECT_EQ(world.disk.counters().of(IoOperation::list) - before.of(IoOperation::list), 1U);
    EXPECT_EQ(world.directory().partition_count(), 10'000U);
  }
  EXPECT_EQ(world.read(world.ready("t", 4711)).values, (Values{{0, "a"}}));
}

TEST(LogDirectory, keeps_few_files_open_however_many_partitions_write) {
  LogDirectoryOptions options;
  options.files_open_max = 16;
  LogWorld world(3, {}, options, {.files_open_max = 200});
  for (int i = 0; i < 500; ++i) {
    world.append(world.create("t", i), {"a"});
    if (i % 50 == 49) world.run_until_idle();
  }
  world.run_until_idle();
  EXPECT_LE(world.directory().files.open_count(), 16U);
  for (int i = 0; i < 500; ++i) EXPECT_EQ(world.read(world.ready("t", i)).values.size(), 1U);
}

TEST(LogDirectory, a_sync_round_covers_everything_that_was_dirty_when_it_began) {
  LogWorld world(3);
  Log& a = world.create("t", 0);
  Log& b = world.create("t", 1);
  world.run_until_idle();
  world.append(a, {"1"});
  world.append(b, {"1"});
  EXPECT_EQ(a.durable_end(), Offset(0));
  world.directory().sync();
  EXPECT_TRUE(world.directory().syncing());
  world.append(a, {"2"});
  world.directory().sync_due();
  ASSERT_EQ(world.jobs.count(), 1U) << "one round at a time";
  world.run_jobs();
  EXPECT_EQ(a.durable_end(), Offset(1));
  EXPECT_EQ(b.durable_end(), Offset(1));
  EXPECT_FALSE(world.directory().syncing());
  world.run_until_idle();
  EXPECT_EQ(a.durable_end(), Offset(2));
}

TEST(LogDirectory, a_lazy_log_is_durable_at_once_and_synced_later) {
  LogSettings settings;
  settings.persisted = false;
  LogWorld world(3, settings);
  Log& log = world.create();
  world.append(log, {"a"});
  EXPECT_EQ(log.durable_end(), Offset(1));
  EXPECT_EQ(log.durability.synced_end(), Offset(0));
  world.now = world.now + Duration::from_s(61);
  world.directory().tick(world.now, world.wall);
  world.run_jobs();
  EXPECT_EQ(log.durability.synced_end(), Offset(1));
}

// These rounds and those of persisted logs do not wait for each other.
TEST(LogDirectory, closed_segments_of_lazy_logs_have_sync_rounds_of_their_own) {
  LogWorld world(3);
  Log& persisted = world.create("p");
  Log& log = world.create("t");
  LogSettings settings;
  settings.persisted = false;
  log.set_settings(std::make_shared<const LogSettings>(settings));
  const auto finish_oldest = [&] {
    for (const size_t before = world.jobs.count(); world.jobs.count() == before;) {
      if (auto done = world.jobs.step()) world.directory().completed(done->first, std::move(done->second));
    }
  };
  world.append(log, {"a"});
  ASSERT_TRUE(log.appender.roll().ok());
  world.append(log, {"b"});
  world.append(persisted, {"1"});
  world.directory().sync_due();
  EXPECT_EQ(world.jobs.count(), 1U) << "the frame with the batch of the persisted log";
  world.run_jobs();
  EXPECT_EQ(persisted.durable_end(), Offset(1));
  EXPECT_TRUE(log.durability.has_unsynced(SyncScope::closed));

  // Some time later. A producer that always has a batch waiting keeps a round over persisted logs running, and the
  // closed segment still has its turn.
  EXPECT_LE(world.directory().next_deadline(), world.now + Duration::from_s(10));
  world.now = world.now + Duration::from_s(10);
  world.directory().tick(world.now, world.wall);
  world.append(persisted, {"2"});
  world.directory().sync_due();
  ASSERT_EQ(world.jobs.count(), 2U);
  finish_oldest();
  EXPECT_EQ(persisted.durable_end(), Offset(2));
  world.append(persisted, {"3"});
  world.directory().sync_due();
  EXPECT_EQ(world.jobs.count(), 2U) << "the closed segment's round still runs, and delays nobody";
  finish_oldest();
  EXPECT_EQ(log.durability.synced_end(), Offset(1)) << "the closed segment";
  EXPECT_TRUE(log.durability.dirty()) << "the active segment";
  world.run_jobs();
  world.now = world.now + Duration::from_s(61);
  world.append(persisted, {"4"});
  world.directory().sync_due();
  world.directory().tick(world.now, world.wall);
  world.run_jobs();
  EXPECT_EQ(log.durability.synced_end(), Offset(2)) << "the checkpoint syncs it, whatever else runs";

  // From now on the log is persisted too.
  settings.persisted = true;
  log.set_settings(std::make_shared<const LogSettings>(settings));
  world.append(log, {"c"});
  world.directory().sync_due();
  world.run_jobs();
  EXPECT_EQ(log.durable_end(), Offset(3));
}

// Persisted logs sync their own files, however few bytes they have.
LogDirectoryOptions options_that_copy_nothing() {
  LogDirectoryOptions options;
  options.copy_size_max = 0;
  return options;
}

TEST(LogDirectory, a_failed_sync_is_repaired_from_memory) {
  LogWorld world(3, {}, options_that_copy_nothing());
  Log& log = world.create();
  world.append(log, {"a"});
  world.run_until_idle();
  world.append(log, {"b"});
  world.append(log, {"c"});
  world.disk.faults().add({.operation = IoOperation::sync, .path_contains = ".log"});
  world.run_until_idle();
  EXPECT_EQ(world.marks.count(Mark::failed_sync_rescued), 1U);
  EXPECT_EQ(log.durable_end(), Offset(3));
  world.crash();
  EXPECT_EQ(world.read(world.ready()).values, (Values{{0, "a"}, {1, "b"}, {2, "c"}}));
}

TEST(LogDirectory, a_failed_sync_is_repaired_from_the_copies_in_the_journal) {
  LogWorld world(3);
  Log& log = world.create();
  world.append(log, {"a"});
  world.append(log, {"b"});
  world.run_until_idle();
  ASSERT_EQ(log.durable_end(), Offset(2));
  world.disk.faults().add({.operation = IoOperation::sync, .path_contains = ".log"});
  world.sync_files();
  EXPECT_EQ(world.marks.count(Mark::failed_sync_rescued), 1U);
  EXPECT_TRUE(log.manifest().copies.empty());
  world.crash();
  EXPECT_EQ(world.read(world.ready()).values, (Values{{0, "a"}, {1, "b"}}));
}

TEST(LogDirectory, a_sync_that_keeps_failing_takes_the_partition_offline) {
  LogWorld world(3, {}, options_that_copy_nothing());
  Log& log = world.create();
  Log& other = world.create("other");
  world.run_until_idle();
  world.append(log, {"a"});
  world.append(other, {"b"});
  world.disk.faults().add({.operation = IoOperation::sync, .permanent = true, .path_contains = "t-0/"});
  world.run_until_idle();
  EXPECT_EQ(log.state(), LogState::offline);
  EXPECT_EQ(other.state(), LogState::ready);
  EXPECT_EQ(other.durable_end(), Offset(1));
  EXPECT_EQ(world.try_append(log, {"x"}).error(), LogError::offline);
}

TEST(LogDirectory, a_deleted_partition_can_be_created_again) {
  LogWorld world(3);
  world.append(world.create(), {"a"});
  world.run_until_idle();
  ASSERT_TRUE(world.directory().remove({"t", PartitionIndex(0)}).ok());
  EXPECT_EQ(world.directory().find({"t", PartitionIndex(0)}), nullptr);
  world.run_until_idle();  // the name is in use until the journal has the removal
  Log& again = world.create();
  EXPECT_EQ(again.log_end(), Offset(0));
  world.run_until_idle();
  size_t directories = 0;
  const auto entries = world.disk.list("");
  for (const DirectoryEntry& entry : *entries) directories += entry.is_directory ? 1 : 0;
  EXPECT_EQ(directories, 1U);
}

// A replica is reassigned away and back. If the journal still held the first replica's end offset, recovery
// after a crash would mistake the second one for damaged.
TEST(LogDirectory, a_recreated_replica_is_not_checked_against_the_old_manifest) {
  LogWorld world(3);
  const TopicPartition partition{"t", PartitionIndex(0)};
  const auto create = [&] { return world.directory().create(partition, LogWorld::topic_id("t"), world.settings()); };
  const auto checkpoint = [&] {
    world.run_until_idle();
    world.now = world.now + Duration::from_s(61);
    world.directory().tick(world.now, world.wall);  // seals the log
    world.run_until_idle();
    world.directory().checkpoint();
    world.run_until_idle();
  };
  const auto crash_with_one_record = [&] {
    world.run_until_idle();
    world.append(world.create(), {"a"});
    world.run_until_idle();
    world.crash();
    EXPECT_EQ(world.read(world.ready()).values, (Values{{0, "a"}}));
  };
  world.append(world.create(), {"a", "b", "c"});
  checkpoint();
  ASSERT_TRUE(world.directory().remove(partition).ok());
  EXPECT_EQ(create().error(), LogError::not_ready) << "the journal does not have the removal yet";
  crash_with_one_record();

  // The same, but the partition directory is renamed before a crash, and the journal never gets the removal.
  world.append(world.ready(), {"b", "c"});
  checkpoint();
  ASSERT_TRUE(world.directory().remove(partition).ok());
  ASSERT_TRUE(world.disk.sync_directory("").ok());
  world.crash();
  ASSERT_EQ(world.directory().find(partition), nullptr);
  crash_with_one_record();
}

TEST(LogDirectory, finishes_a_deletion_that_a_crash_interrupted) {
  LogWorld world(3);
  world.append(world.create(), {"a"});
  world.sync_files();
  ASSERT_TRUE(world.directory().remove({"t", PartitionIndex(0)}).ok());
  ASSERT_TRUE(world.disk.sync_directory("").ok());
  world.crash();
  world.run_until_idle();
  EXPECT_EQ(world.directory().partition_count(), 0U);
  const auto entries = world.disk.list("");
  for (const DirectoryEntry& entry : *entries) EXPECT_FALSE(entry.is_directory) << entry.name;
}

// Recovery cannot tell this from a partition directory whose name never reached the disk.
TEST(LogDirectory, a_log_whose_files_were_never_synced_comes_back_whole_if_the_journal_lacks_its_removal) {
  LogWorld world(3);
  world.append(world.create(), {"a"});
  world.run_until_idle();
  ASSERT_TRUE(world.directory().remove({"t", PartitionIndex(0)}).ok());
  ASSERT_TRUE(world.disk.sync_directory("").ok());
  world.crash();
  EXPECT_EQ(world.read(world.ready()).values, (Values{{0, "a"}}));
  EXPECT_EQ(std::ranges::count_if(world.disk.list("").value(), &DirectoryEntry::is_directory), 1);
}

TEST(LogDirectory, a_half_deleted_folder_never_becomes_the_partition_again) {
  uint64_t came_back = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    LogWorld world(seed);
    world.append(world.create(), {"a"});
    seed % 16 < 8 ? world.run_until_idle() : world.sync_files();
    world.disk.cut_power_after(seed % 8);
    if (world.directory().remove({"t", PartitionIndex(0)}).ok()) world.run_jobs();
    world.crash();
    if (world.directory().find({"t", PartitionIndex(0)}) == nullptr) continue;
    ++came_back;
    ASSERT_EQ(world.read(world.ready()).values, (Values{{0, "a"}})) << "seed " << seed;
  }
  EXPECT_GT(came_back, 10U);
  EXPECT_LT(came_back, 190U);
}

TEST(LogDirectory, is_locked_while_in_use) {
  LogWorld world(3);
  EXPECT_EQ(world.disk.lock().error(), IoError::locked);
}

TEST(LogDirectory, finds_records_by_time) {
  LogSettings settings;
  settings.segment_size_max = 300;
  settings.index_interval = 100;
  LogWorld world(3, settings);
  Log& log = world.create();
  const Timestamp start = world.wall;
  for (int i = 0; i < 30; ++i) {
    world.wall = start + Duration::from_ms(10 * i);
    world.append(log, {"r" + std::to_string(i)});
  }
  for (const int64_t ms : {-5, 0, 1, 10, 95, 290, 291}) {
    ASSERT_TRUE(log.reader.start_offset_for_time(start + Duration::from_ms(ms), log.log_end()).ok());
    std::optional<std::pair<JobId, JobResult>> done;
    while (!done) done = world.jobs.step();
    const auto& search = finished<OffsetForTime>(*done->second);
    const int64_t expected = ms <= 0 ? 0 : (ms + 9) / 10;
    ASSERT_EQ(search.found().has_value(), expected < 30) << ms;
    if (expected < 30) {
      EXPECT_EQ(search.found()->offset, Offset(expected));
    }
    world.directory().completed(done->first, std::move(done->second));
  }
}

}  // namespace
}  // namespace ottla::log_testing
