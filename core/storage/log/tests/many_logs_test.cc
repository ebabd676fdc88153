// A data directory with more logs than it has descriptors, threads or time in a turn.
#include <gtest/gtest.h>

#include "core/storage/log/directory_jobs.h"
#include "core/storage/log/journal/frame_job.h"
#include "core/storage/log/load/load_job.h"
#include "core/storage/log/sync/seal_job.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

constexpr int32_t kManyLogs = 300;

LogSettings with_durability(bool persisted) {
  LogSettings settings;
  settings.persisted = persisted;
  return settings;
}

// The disk refuses more files than the pool and the jobs may have.
struct CrowdedWorld : LogWorld {
  explicit CrowdedWorld(bool persisted = false, size_t many_logs_min = 100)
      : LogWorld(1, with_durability(persisted), crowded(many_logs_min), {.files_open_max = 26}) {
    for (int32_t index = 0; index < kManyLogs; ++index) append(create_unsynced("t", index), {"a"});
  }

  static LogDirectoryOptions crowded(size_t many_logs_min) {
    LogDirectoryOptions options;
    options.files_open_max = 16;
    options.loads_max = 2;
    options.turn_work_max = 80;
    options.many_logs_min = many_logs_min;
    options.sync_all_above = 32;
    return options;
  }

  Log& at(int32_t index) { return *directory().find({"t", PartitionIndex(index)}); }
  // Runs turns with one step of a job in each, until nothing is left to do.
  void settle() {
    do {
      directory().tick(now, wall);
      if (auto done = jobs.count() > 0 ? jobs.step() : std::nullopt)
        directory().completed(done->first, std::move(done->second));
      directory().sync_due();
      most_jobs = std::max(most_jobs, jobs.count());
      most_work = std::max(most_work, directory().turn_work());
    } while (jobs.count() > 0 || directory().next_deadline() <= now);
  }
  void checkpoint() {
    now = now + LogDirectoryOptions().checkpoint_interval;
    settle();
  }
  void stop_and_start() {
    directory().stop();
    settle();
    ASSERT_TRUE(directory().stopped());
    crash();
  }
  uint64_t count_of(IoOperation operation) const { return disk.counters().of(operation); }

  size_t most_jobs = 0;
  int64_t most_work = 0;
};

TEST(ManyLogs, writers_do_not_wait_for_descriptors_and_their_records_become_durable) {
  for (const bool persisted : {false, true}) {
    CrowdedWorld world(persisted);
    EXPECT_LE(world.disk.files_open_count(), 16U);
    persisted ? world.settle() : world.checkpoint();
    for (int32_t index = 0; index < kManyLogs; ++index) ASSERT_EQ(world.at(index).durability.synced_end(), Offset(1));
    world.crash();
    for (int32_t index = 0; index < kManyLogs; ++index) ASSERT_EQ(world.ready("t", index).log_end(), Offset(1));
  }
}

// The system reports a failed write-back to one sync of the whole disk. The others must not take their success for
// true.
TEST(ManyLogs, a_closed_file_is_not_durable_when_another_sync_took_its_error) {
  CrowdedWorld world(true);
  world.settle();
  for (int32_t index = 0; index < kManyLogs; ++index) world.append(world.at(index), {"b"});
  world.disk.faults().add({.operation = IoOperation::sync_all});
  ASSERT_FALSE(world.disk.sync_all().ok());
  world.disk.set_files_open_max(1000);
  world.settle();
  world.sync_files();  // the journal then frees its copies
  world.crash();
  for (int32_t index = 0; index < kManyLogs; ++index) {
    ASSERT_EQ(world.read(world.load("t", index)).values.size(), 2U) << "lost the record of log " << index;
  }
}

TEST(ManyLogs, a_log_whose_sync_has_failed_is_not_read_while_its_round_goes_on) {
  LogSettings settings;
  settings.persisted = true;
  LogWorld world(1, settings);
  Log& failing = world.create("t", 0);
  Log& other = world.create("t", 1);
  for (Log* log : {&failing, &other}) world.append(*log, {"a"});
  world.run_until_idle();
  world.disk.faults().add({.operation = IoOperation::sync, .path_contains = "t-0/"});
  for (Log* log : {&failing, &other}) log->durability.request_flush();
  world.directory().sync();
  while (world.disk.faults().hit_count() == 0) ASSERT_FALSE(world.jobs.step().has_value());

  const ReadRequest request{.offset = Offset(0), .end = Offset(1), .size_max = 1000};
  EXPECT_FALSE(failing.reader.read(request).ok()) << "serves what the page cache has dropped";
  EXPECT_TRUE(other.reader.read(request).ok());
  world.run_until_idle();
  EXPECT_EQ(world.read(failing).values.size(), 1U);
}

TEST(ManyLogs, a_truncation_syncs_what_stays_in_a_closed_file) {
  CrowdedWorld world;
  Log& log = world.at(kManyLogs - 1);
  world.append(log, {"b"});
  ASSERT_FALSE(log.segments.active().file.is_pinned());
  world.disk.faults().add({.operation = IoOperation::sync_all});
  ASSERT_TRUE(log.loader.truncate_to(Offset(1)).ok());
  world.directory().flush_journal(log);
  world.run_jobs();
  EXPECT_EQ(log.state(), LogState::offline);
}

TEST(ManyLogs, the_metadata_log_and_a_producer_have_syncs_of_their_own) {
  CrowdedWorld world;
  world.settle();
  const auto persisted = std::make_shared<const LogSettings>(with_durability(true));
  Log& metadata = world.create(std::string(kMetadataTopic));
  metadata.set_settings(persisted);
  world.at(0).set_settings(persisted);
  for (int32_t index = 1; index < kManyLogs; ++index) world.append(world.at(index), {"b"});
  for (int32_t index = 0; index < kManyLogs; ++index) world.create_unsynced("new", index);
  world.directory().sync();
  // Producers share the journal's frames with the new logs. They do not wait for the background round.
  ASSERT_EQ(world.jobs.name_of(0), FrameJob::kName);
  auto frame = world.jobs.step();
  while (!frame.has_value()) frame = world.jobs.step();
  world.directory().completed(frame->first, std::move(frame->second));
  const size_t busy = world.jobs.count();
  ASSERT_GT(busy, 0U);
  const uint64_t whole_syncs = world.count_of(IoOperation::sync_all);

  world.append(metadata, {"m"});
  world.append(world.at(0), {"b"});
  world.directory().sync_due();
  ASSERT_EQ(world.jobs.count(), busy + 2);
  for (const JobPriority priority : {JobPriority::metadata, JobPriority::sync}) {
    auto done = world.jobs.step(busy);
    while (!done.has_value()) done = world.jobs.step(busy);
    EXPECT_EQ(done->second->priority(), priority);
    world.directory().completed(done->first, std::move(done->second));
  }
  EXPECT_EQ(metadata.durable_end(), Offset(1));
  EXPECT_EQ(world.at(0).durable_end(), Offset(2));
  EXPECT_EQ(world.count_of(IoOperation::sync_all), whole_syncs);
}

TEST(ManyLogs, checkpoints_deletions_and_a_stop_take_few_jobs_and_short_turns) {
  CrowdedWorld world(false, 10'000);
  world.checkpoint();
  world.checkpoint();
  EXPECT_TRUE(world.disk.status("t-299/" + std::string(kSideFile)).ok());
  for (int32_t index = 100; index < kManyLogs; ++index)
    ASSERT_TRUE(world.directory().remove({"t", PartitionIndex(index)}).ok());
  EXPECT_EQ(world.jobs.count(), 0U) << "a folder is deleted before the journal has forgotten its log";
  world.settle();
  EXPECT_EQ(std::ranges::count_if(world.disk.list("").value(), &DirectoryEntry::is_directory), 100);
  world.stop_and_start();
  EXPECT_TRUE(world.directory().started_clean);
  EXPECT_TRUE(world.at(99).ends_known());
  EXPECT_LE(world.most_jobs, 8U);
  EXPECT_LE(world.most_work, 4 * 80);
  EXPECT_EQ(world.lines.text(), "");
}

TEST(ManyLogs, a_load_that_a_request_waits_for_passes_the_others) {
  CrowdedWorld world;
  world.kill();
  // Frames do not count here. Each takes the results of all loads that have ended during the one before.
  const auto count_syncs = [&] {
    return world.count_of(IoOperation::sync) + world.count_of(IoOperation::sync_directory) -
           world.directory().journal.metrics().frame_count;
  };
  const uint64_t syncs = count_syncs();
  for (int32_t index = 0; index < kManyLogs; ++index) world.at(index).loader.load(JobPriority::background);
  ASSERT_EQ(world.jobs.count(), 1U);
  EXPECT_EQ(world.jobs.name_of(0), SyncDiskJob::kName);
  world.at(kManyLogs - 1).loader.load();
  ASSERT_EQ(world.jobs.count(), 2U);
  EXPECT_EQ(world.jobs.name_of(1), LoadJob::kName);
  world.settle();
  EXPECT_LE(world.most_jobs, 4U) << "three loads and a frame";
  EXPECT_LE(count_syncs() - syncs, 5U) << "four for the request's load, and one for the journal's name";
  for (int32_t index = 0; index < kManyLogs; ++index) ASSERT_EQ(world.at(index).durability.synced_end(), Offset(1));
  world.crash();
  for (int32_t index = 0; index < kManyLogs; ++index) ASSERT_EQ(world.ready("t", index).log_end(), Offset(1));
}

TEST(ManyLogs, a_stop_does_not_wait_for_loads_and_leaves_their_records_durable) {
  CrowdedWorld world;
  world.kill();
  for (int32_t index = 0; index < kManyLogs; ++index) world.at(index).loader.load(JobPriority::background);
  world.directory().stop();
  world.settle();
  ASSERT_TRUE(world.directory().stopped());
  EXPECT_EQ(world.at(7).state(), LogState::loading);
  world.crash();
  for (int32_t index = 0; index < kManyLogs; ++index) ASSERT_EQ(world.ready("t", index).log_end(), Offset(1));
}

TEST(ManyLogs, small_logs_are_not_sealed_and_damage_in_them_is_still_found) {
  CrowdedWorld world;
  world.epoch = LeaderEpoch(3);
  world.append(world.at(1), {"b"}, {.id = ProducerId(7), .epoch = ProducerEpoch(0), .sequence = Sequence(0)});
  world.append(world.at(2), {std::string(300'000, 'x')});
  world.stop_and_start();
  EXPECT_EQ(world.disk.list("t-1").value().size(), 2U);
  EXPECT_TRUE(world.disk.status("t-2/" + std::string(kSideFile)).ok());
  EXPECT_TRUE(world.at(1).ends_known());

  Log& log = world.ready("t", 1);
  EXPECT_EQ(log.epochs().at(Offset(1)), LeaderEpoch(3));
  EXPECT_TRUE(
      world.append(log, {"b"}, {.id = ProducerId(7), .epoch = ProducerEpoch(0), .sequence = Sequence(0)}).duplicate);

  const FilePtr file = world.disk.open("t-3/" + offset_file_name(Offset(0), kLogSuffix), Access::read_write).value();
  ASSERT_TRUE(file->write(file->size().value() - 2, BytesView::of("!")).ok());
  EXPECT_EQ(world.load("t", 3).state(), LogState::quarantined);
  // A batch's checksum does not cover its base offset.
  const FilePtr other = world.disk.open("t-4/" + offset_file_name(Offset(0), kLogSuffix), Access::read_write).value();
  ASSERT_TRUE(other->write(7, BytesView::of("!")).ok());
  EXPECT_EQ(world.load("t", 4).state(), LogState::quarantined);
}

TEST(ManyLogs, readers_keep_few_files_open_and_get_their_records) {
  CrowdedWorld world;
  world.checkpoint();
  std::vector<FileSlice> slices;
  for (int32_t index = 0; index < kManyLogs; ++index) {
    const auto read =
        world.at(index).reader.read({.offset = Offset(0), .end = Offset(1), .size_max = 1000, .is_kept = true});
    ASSERT_TRUE(read.ok()) << index;
    slices.push_back(read->records);
    ASSERT_TRUE(world.at(index).reader.start_offset_for_time(Timestamp::from_ms(0), Offset(1)).ok());
    ASSERT_TRUE(world.at(index).reader.start_scrub(0).ok());
  }
  EXPECT_LE(world.disk.files_open_count(), 17U) << "the pool and the journal";
  world.run_jobs();
  EXPECT_EQ(world.lines.text(), "");
  for (const FileSlice& slice : slices) ASSERT_EQ(LogWorld::values_of(slice).size(), 1U);
  EXPECT_GT(world.directory().copied_size->load(), 0);
  slices.clear();
  EXPECT_EQ(world.directory().copied_size->load(), 0);
}

}  // namespace
}  // namespace ottla::log_testing
