// Idle logs are unloaded. These tests show what they free, what they still know, and what the next use finds.
#include <gtest/gtest.h>

#include "core/storage/cleanup/compactor.h"
#include "core/storage/cleanup/retention.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

using Values = std::map<int64_t, std::string>;

LogSettings unload_settings() {
  LogSettings settings;
  settings.segment_size_max = 300;
  return settings;
}

// Unloads a log that has no reason to stay loaded.
void unload_log(LogWorld& world, Log& log) {
  world.sync_files();
  if (!log.unload(world.now)) {
    world.run_jobs();
    ASSERT_TRUE(log.unload(world.now));
  }
  ASSERT_EQ(log.state(), LogState::dormant);
}

uint64_t operations(const LogWorld& world, IoOperation operation) {
  return world.disk.counters().operations[static_cast<size_t>(operation)];
}

TEST(LogUnload, an_unloaded_log_holds_no_files_and_knows_its_ends) {
  LogWorld world(3, unload_settings());
  Log& log = world.create();
  Values expected;
  for (int i = 0; i < 20; ++i)
    expected[world.append(log, {"v" + std::to_string(i)}).first_offset.value()] = "v" + std::to_string(i);
  const int64_t size = log.size();
  EXPECT_FALSE(log.unload(world.now)) << "nothing of it is synced";
  unload_log(world, log);
  EXPECT_EQ(log.segments.count(), 0U);
  EXPECT_EQ(world.directory().files.open_count(), 0U);
  EXPECT_TRUE(log.ends_known());
  EXPECT_EQ(log.log_end(), Offset(20));
  EXPECT_EQ(log.durable_end(), Offset(20));
  EXPECT_EQ(log.size(), size);
  EXPECT_EQ(world.try_append(log, {"x"}).error(), LogError::not_ready);
  EXPECT_EQ(world.read(world.ready()).values, expected);
  world.append(log, {"after"});
  expected[20] = "after";
  EXPECT_EQ(world.read(log).values, expected);
}

TEST(LogUnload, a_log_with_copies_in_the_journal_has_its_files_synced_first) {
  LogWorld world(3);
  Log& log = world.create();
  world.append(log, {"a"});
  world.run_until_idle();
  ASSERT_FALSE(log.manifest().copies.empty());
  EXPECT_FALSE(log.unload(world.now));
  world.run_until_idle();
  EXPECT_TRUE(log.manifest().copies.empty());
  EXPECT_FALSE(log.unload(world.now)) << "it is sealed next";
  world.run_jobs();
  EXPECT_TRUE(log.unload(world.now));
}

TEST(LogUnload, reloading_reads_no_batches) {
  LogWorld world(3);
  Log& log = world.create();
  for (int i = 0; i < 50; ++i) world.append(log, {std::string(10'000, 'x')});
  unload_log(world, log);
  const uint64_t reads = operations(world, IoOperation::read);
  world.ready();
  EXPECT_LE(operations(world, IoOperation::read) - reads, 6U) << "metadata, side file, epochs, two indexes, snapshot";
}

TEST(LogUnload, a_log_stays_loaded_while_something_is_under_way) {
  LogSettings settings = unload_settings();
  settings.retention_size = 500;
  LogWorld world(3, settings);
  Log& log = world.create();
  for (int i = 0; i < 20; ++i) world.append(log, {std::string(50, 'x')});
  world.run_until_idle();
  ASSERT_TRUE(log.reader.start_scrub(0).ok());
  EXPECT_FALSE(log.unload(world.now)) << "a read is under way";
  world.run_jobs();
  ASSERT_GT(apply_retention(log, log.log_end(), world.wall, world.now, world.marks).value(), 0U);
  EXPECT_FALSE(log.unload(world.now)) << "files wait to be unlinked";
  world.sync_files();
  EXPECT_FALSE(log.unload(world.now)) << "the journal has their release, but they are not due";
  world.now = world.now + settings.file_delete_delay + Duration::from_s(1);
  world.directory().tick(world.now, world.wall);
  unload_log(world, log);
}

TEST(LogUnload, a_reloaded_log_knows_its_producers) {
  LogWorld world(3);
  Log& log = world.create();
  const auto sent = [](int32_t sequence) {
    return ProducerFields{.id = ProducerId(7), .epoch = ProducerEpoch(0), .sequence = Sequence(sequence)};
  };
  for (int i = 0; i < 3; ++i) world.append(log, {"v"}, sent(i));
  unload_log(world, log);
  world.ready();
  EXPECT_TRUE(world.append(log, {"v"}, sent(0)).duplicate) << "it was not the producer's last batch";
  EXPECT_EQ(world.try_append(log, {"v"}, sent(5)).error(), LogError::out_of_order_sequence);
  EXPECT_EQ(world.append(log, {"v"}, sent(3)).first_offset, Offset(3));
}

// A reader got its slice before the unload. If the reloaded log forgot that, it would truncate the file in place, and
// the reader would see later batches.
TEST(LogUnload, slices_from_before_the_unload_stay_as_they_are) {
  LogWorld world(3);
  Log& log = world.create();
  for (int i = 0; i < 10; ++i) world.append(log, {"old " + std::to_string(i)});
  world.run_until_idle();
  const auto given = world.read_once(log, {.offset = Offset(0), .end = log.log_end(), .size_max = 1 << 20});
  const Values before = LogWorld::values_of(given->records);
  ASSERT_EQ(before.size(), 10U);
  unload_log(world, log);
  world.ready();
  world.truncate(log, Offset(5));
  for (int i = 0; i < 10; ++i) world.append(log, {"new " + std::to_string(i)});
  world.run_until_idle();
  EXPECT_EQ(LogWorld::values_of(given->records), before);
  EXPECT_EQ(world.read(log).values.at(5), "new 0");
}

TEST(LogUnload, an_unloaded_log_can_be_truncated) {
  LogWorld world(3);
  Log& log = world.create();
  for (int i = 0; i < 10; ++i) world.append(log, {"v" + std::to_string(i)});
  unload_log(world, log);
  ASSERT_TRUE(log.loader.truncate_to(Offset(4)).ok());
  world.run_jobs();
  EXPECT_EQ(log.state(), LogState::ready);
  EXPECT_EQ(log.log_end(), Offset(4));
  EXPECT_EQ(world.read(log).values.size(), 4U);
}

// The failed restart has removed the segments already. The next load must continue with it, not miss them.
TEST(FullTruncation, to_a_lower_offset_keeps_the_new_records_through_a_crash) {
  LogWorld world(1);
  ASSERT_TRUE(world.create().loader.restart_at(Offset(2)).ok());
  world.run_until_idle();
  world.restart();
  ASSERT_TRUE(world.ready().loader.restart_at(Offset(0)).ok());
  world.run_until_idle();
  for (const char* value : {"a", "b", "c"}) world.append(world.ready(), {value});
  world.kill();
  EXPECT_EQ(world.ready().log_start(), Offset(0)) << "the old log start is back";
  EXPECT_EQ(world.read(world.ready()).values.size(), 3U);
}

TEST(LogUnload, a_restart_that_found_a_full_disk_is_finished_by_the_next_load) {
  LogWorld world(1);
  world.append(world.create(), {"x"});
  world.restart();
  Log& log = *world.directory().find({"t", PartitionIndex(0)});
  world.disk.faults().add({.operation = IoOperation::create, .code = IoError::no_space, .path_contains = ".log"});
  ASSERT_TRUE(log.loader.restart_at(Offset(100)).ok());
  world.run_jobs();
  ASSERT_EQ(log.state(), LogState::dormant);
  world.ready();
  EXPECT_EQ(log.log_start(), Offset(100));
  EXPECT_EQ(log.log_end(), Offset(100));
}

TEST(LogUnload, an_unloaded_log_survives_a_crash) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    LogWorld world(seed, unload_settings());
    Log& log = world.create();
    Values expected;
    for (int i = 0; i < 20; ++i) expected[i] = "v", world.append(log, {"v"});
    unload_log(world, log);
    world.crash();
    ASSERT_EQ(world.read(world.ready()).values, expected) << "seed " << seed;
  }
}

TEST(LogUnload, a_reloaded_log_has_the_same_generation) {
  LogWorld world(3, unload_settings());
  Log& log = world.create();
  for (int i = 0; i < 10; ++i) world.append(log, {"v"});
  const uint64_t generation = log.generation();
  unload_log(world, log);
  world.ready();
  EXPECT_EQ(log.generation(), generation) << "compaction remembers by generation how far it came";
}

TEST(LogUnload, retention_decides_without_loading_a_log) {
  LogSettings settings = unload_settings();
  settings.retention_ms = 1'000'000;
  LogWorld world(3, settings);
  Log& log = world.create();
  for (int i = 0; i < 20; ++i) world.append(log, {std::string(50, 'x')});
  unload_log(world, log);
  const auto expired = world.wall + Duration::from_ms(1'000'001);
  EXPECT_FALSE(needs_retention(log, world.wall));
  EXPECT_TRUE(needs_retention(log, expired));
  settings.retention_ms = -1;
  settings.retention_size = log.size() - 1;
  log.set_settings(std::make_shared<const LogSettings>(settings));
  EXPECT_FALSE(needs_retention(log, expired)) << "the oldest segment is larger than the excess";
  settings.retention_size = 100;
  log.set_settings(std::make_shared<const LogSettings>(settings));
  EXPECT_TRUE(needs_retention(log, world.wall));
}

TEST(LogUnload, the_oldest_segment_is_known_after_a_clean_shutdown_only) {
  LogSettings settings = unload_settings();
  settings.retention_ms = 1'000'000;
  LogWorld world(3, settings);
  Log& log = world.create();
  for (int i = 0; i < 20; ++i) world.append(log, {std::string(50, 'x')});
  const auto oldest = log.oldest_segment();
  world.restart();
  Log& again = *world.directory().find({"t", PartitionIndex(0)});
  ASSERT_EQ(again.state(), LogState::dormant);
  EXPECT_EQ(again.oldest_segment(), oldest);
  EXPECT_FALSE(needs_retention(again, world.wall));
  world.kill();
  EXPECT_TRUE(needs_retention(*world.directory().find({"t", PartitionIndex(0)}), world.wall));
}

TEST(LogUnload, a_shutdown_is_short_when_all_partitions_are_unloaded) {
  LogWorld world(3);
  for (int i = 0; i < 100; ++i) world.append(world.create("used", i), {"v"});
  for (int i = 0; i < 300; ++i) world.create("blank", i);
  world.run_until_idle();
  for (int i = 0; i < 100; ++i) unload_log(world, *world.directory().find({"used", PartitionIndex(i)}));
  const uint64_t syncs = operations(world, IoOperation::sync) + operations(world, IoOperation::sync_directory);
  world.directory().stop();
  world.run_jobs();
  ASSERT_TRUE(world.directory().stopped());
  EXPECT_LE(operations(world, IoOperation::sync) + operations(world, IoOperation::sync_directory) - syncs, 10U);
  world.kill();
  EXPECT_TRUE(world.directory().started_clean);
  EXPECT_EQ(world.read(world.ready("used", 42)).values, (Values{{0, "v"}}));
  EXPECT_EQ(world.ready("blank", 42).log_end(), Offset(0));
}

}  // namespace
}  // namespace ottla::log_testing
