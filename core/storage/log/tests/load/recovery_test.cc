// Recovery after a crash, a shutdown or damage. Each test is a scenario: what happened to the files of a partition, and
// what its log is afterwards.
#include <gtest/gtest.h>

#include "core/foundation/io/whole_file.h"
#include "core/storage/log/tests/load/recovery_testing.h"

namespace ottla::log_testing {
namespace {

using Values = std::map<int64_t, std::string>;

LogSettings small_segments() {
  LogSettings settings;
  settings.segment_size_max = 400;
  settings.index_interval = 100;
  settings.file_delete_delay = Duration();
  return settings;
}

class Recovery : public ::testing::Test {
 protected:
  Recovery() : world(7, small_segments(), recovery_testing::small_journal()) {}

  // Writes records in several segments. All are synced, the closed segments are sealed, and the journal lists them.
  Values fill(int count = 30) {
    Log& log = world.create();
    for (int i = 0; i < count; ++i) {
      expected[i] = "record " + std::to_string(i);
      world.append(log, {expected[i]}, {.id = ProducerId(1), .epoch = ProducerEpoch(0), .sequence = Sequence(i)});
    }
    recovery_testing::checkpoint(world);
    return expected;
  }
  Log& log() { return *world.directory().find({"t", PartitionIndex(0)}); }
  std::vector<std::string> names(std::string_view suffix) {
    std::vector<std::string> found;
    const auto entries = world.disk.list("t-0");
    for (const DirectoryEntry& entry : *entries) {
      if (entry.name.ends_with(suffix)) found.push_back("t-0/" + entry.name);
    }
    return found;
  }
  void flip(const std::string& path, int64_t position) {
    ASSERT_TRUE(world.disk.flip_bit(path, position, 3)) << path;
    world.disk.drop_cache();
  }
  uint64_t count(Mark mark) { return world.marks.count(mark); }
  void expect_all() {
    Log& found = world.ready();
    EXPECT_EQ(world.read(found).values, expected);
    EXPECT_EQ(found.state(), LogState::ready) << found.failure_reason();
    // The log recognizes the last batch when its producer repeats it.
    const auto last = static_cast<int32_t>(expected.rbegin()->first);
    EXPECT_TRUE(
        world.append(found, {"again"}, {.id = ProducerId(1), .epoch = ProducerEpoch(0), .sequence = Sequence(last)})
            .duplicate);
  }
  void expect_quarantined() {
    Log& found = world.load();
    if (found.state() == LogState::ready) world.read(found);
    EXPECT_EQ(text(found.state()), "quarantined");
    EXPECT_FALSE(found.failure_reason().empty());
    EXPECT_FALSE(found.reader.read({.offset = Offset(0), .end = Offset(1), .size_max = 1}).ok());
  }

  LogWorld world;
  Values expected;
};

TEST_F(Recovery, a_clean_shutdown_reads_no_batches_at_the_next_startup) {
  fill();
  world.restart();
  EXPECT_TRUE(world.directory().started_clean);
  EXPECT_TRUE(log().ends_known());
  EXPECT_EQ(log().log_end(), Offset(30));
  const uint64_t read_before = world.disk.counters().bytes_read;
  world.ready();
  EXPECT_LT(world.disk.counters().bytes_read - read_before, 2000U);
  EXPECT_EQ(count(Mark::clean_shutdown), 1U);
  expect_all();
}

TEST_F(Recovery, a_killed_process_loses_nothing_that_was_written) {
  fill();
  expected[30] = "record 30";
  world.append(log(), {"record 30"}, {.id = ProducerId(1), .epoch = ProducerEpoch(0), .sequence = Sequence(30)});
  world.kill();
  EXPECT_FALSE(log().ends_known());
  expect_all();
}

TEST_F(Recovery, a_torn_tail_is_truncated) {
  fill();
  world.append(log(), {"lost"});
  const std::string path = log().directory() + "/" + log().segments.active().file_name();
  const int64_t size = log().segments.active().size();
  world.kill();
  {
    const FilePtr file = world.disk.open(path, Access::read_write).value();
    ASSERT_TRUE(file->truncate(size - 1).ok());
  }
  expect_all();
  EXPECT_EQ(count(Mark::short_tail), 1U);
  EXPECT_FALSE(log().may_lack_records());
  EXPECT_EQ(log().segments.active().size(), world.disk.status(path)->size);
}

TEST_F(Recovery, a_tail_of_zeros_is_truncated) {
  fill();
  const std::string path = log().directory() + "/" + log().segments.active().file_name();
  const int64_t size = log().segments.active().size();
  world.kill();
  {
    const FilePtr file = world.disk.open(path, Access::read_write).value();
    const std::string zeros(500, '\0');
    ASSERT_TRUE(file->write(size, BytesView::of(zeros)).ok());
  }
  expect_all();
  EXPECT_EQ(count(Mark::zero_tail), 1U);
}

// The batch is whole and its checksum is right, because that leaves the epoch out.
TEST_F(Recovery, a_tail_whose_epoch_decreases_is_truncated) {
  world.epoch = LeaderEpoch(4);
  fill();
  const std::string path = log().directory() + "/" + log().segments.active().file_name();
  const int64_t size = log().segments.active().size();
  const Bytes older = world.batch({"of a leader that was deposed"}, {}, log().log_end(), LeaderEpoch(3));
  world.kill();
  ASSERT_TRUE(world.disk.open(path, Access::read_write).value()->write(size, older).ok());
  expect_all();
  EXPECT_EQ(count(Mark::torn_tail), 1U);
  EXPECT_TRUE(log().may_lack_records());
}

TEST_F(Recovery, damage_in_a_synced_batch_is_never_truncated) {
  fill();
  world.kill();
  flip(names(".log").back(), 70);
  expect_quarantined();
  EXPECT_EQ(count(Mark::differs_from_journal), 1U);
}

// A batch's checksum leaves its offset out.
TEST(DamagedOffset, that_jumps_over_the_synced_end_is_no_torn_tail) {
  for (const int damaged : {1, 3}) {
    for (const bool keeps_tail : {false, true}) {
      SCOPED_TRACE(testing::Message() << "batch " << damaged << ", the tail is kept: " << keeps_tail);
      LogWorld world(1);
      Log& log = world.create();
      for (int i = 0; i < 4; ++i) world.append(log, {"synced"});
      const int64_t batch_size = log.size() / 4;
      recovery_testing::checkpoint(world);
      world.append(log, {"unsynced"});
      ASSERT_EQ(log.manifest().end(), Offset(4));
      world.kill();
      const std::string path = "t-0/" + offset_file_name(Offset(0), kLogSuffix);
      if (!keeps_tail) {
        ASSERT_TRUE(world.disk.open(path, Access::read_write).value()->truncate(4 * batch_size).ok());
      }
      ASSERT_TRUE(world.disk.sync_all().ok());
      ASSERT_TRUE(world.disk.flip_bit(path, damaged * batch_size + 7, 5));
      world.disk.drop_cache();
      EXPECT_EQ(text(world.load().state()), "quarantined") << "takes damage for a torn tail";
    }
  }
}

TEST_F(Recovery, damage_in_a_closed_segment_is_found_before_it_is_served) {
  fill();
  world.restart();
  flip(names(".log").front(), 3);  // in the base offset, which no batch's checksum covers
  Log& found = world.ready();
  const auto read = world.read(found, Offset(0));
  EXPECT_TRUE(read.values.empty());
  EXPECT_EQ(found.state(), LogState::quarantined);
  EXPECT_EQ(count(Mark::cold_read_damage), 1U);
}

TEST_F(Recovery, a_scrub_finds_damage_in_the_background) {
  fill();
  world.restart();
  Log& found = world.ready();
  ASSERT_TRUE(found.reader.start_scrub(0).ok());
  world.run_jobs();
  EXPECT_EQ(found.state(), LogState::ready);
  flip(names(".log")[1], 100);
  ASSERT_TRUE(found.reader.start_scrub(1).ok());
  world.run_jobs();
  EXPECT_EQ(found.state(), LogState::quarantined);
  EXPECT_EQ(count(Mark::scrub_damage), 1U);
}

TEST_F(Recovery, a_missing_segment_is_damage) {
  fill();
  world.restart();
  ASSERT_TRUE(world.disk.unlink(names(".log")[1]).ok());
  expect_quarantined();
  EXPECT_EQ(count(Mark::listed_segment_short), 1U);
}

TEST_F(Recovery, a_shortened_segment_is_damage) {
  fill();
  world.restart();
  {
    const FilePtr file = world.disk.open(names(".log")[1], Access::read_write).value();
    ASSERT_TRUE(file->truncate(10).ok());
  }
  expect_quarantined();
  EXPECT_EQ(count(Mark::listed_segment_short), 1U);
}

TEST_F(Recovery, an_emptied_last_segment_is_damage) {
  fill();
  world.kill();
  ASSERT_TRUE(world.disk.open(names(".log").back(), Access::read_write).value()->truncate(0).ok());
  expect_quarantined();
  EXPECT_EQ(count(Mark::listed_segment_short), 1U);
}

TEST_F(Recovery, every_segment_gone_is_damage) {
  fill();
  world.restart();
  for (const std::string& name : names(".log")) ASSERT_TRUE(world.disk.unlink(name).ok());
  ASSERT_TRUE(world.disk.unlink("t-0/" + std::string(kSideFile)).ok());
  expect_quarantined();
  EXPECT_EQ(count(Mark::listed_segment_short), 1U);
}

TEST_F(Recovery, indexes_are_rebuilt_when_they_are_missing_or_wrong) {
  fill();
  for (const std::string_view suffix : {kIndexSuffix, kTimeIndexSuffix}) {
    for (const int how : {0, 1, 2}) {
      world.restart();
      for (const std::string& name : names(suffix)) {
        if (how == 0 || world.disk.status(name)->size == 0) {
          ASSERT_TRUE(world.disk.unlink(name).ok());
        } else if (how == 1) {
          flip(name, world.disk.status(name)->size - 1);
        } else {
          const FilePtr file = world.disk.open(name, Access::read_write).value();
          ASSERT_TRUE(file->truncate(world.disk.status(name)->size - 1).ok());
        }
      }
      expect_all();
    }
  }
  EXPECT_GT(count(Mark::missing_index), 0U);
  EXPECT_GT(count(Mark::index_damaged), 0U);
  EXPECT_GT(count(Mark::time_index_damaged), 0U);
}

TEST_F(Recovery, snapshots_may_be_missing_or_damaged) {
  fill();
  // A log that begins at offset 0 needs no snapshot.
  const Offset start = log().segments[1].base();
  ASSERT_TRUE(log().segments.raise_log_start(start).ok());
  ASSERT_EQ(log().segments.release_below_log_start(world.now), 1U);
  expected.erase(expected.begin(), expected.find(start.value()));
  world.restart();
  for (const std::string& name : names(kSnapshotSuffix)) flip(name, 3);
  expect_all();
  EXPECT_GT(count(Mark::snapshot_damaged), 0U);
  const uint64_t missing_before = count(Mark::snapshot_missing);
  world.restart();
  for (const std::string& name : names(kSnapshotSuffix)) ASSERT_TRUE(world.disk.unlink(name).ok());
  expect_all();
  EXPECT_GT(count(Mark::snapshot_missing), missing_before);
}

TEST_F(Recovery, a_snapshot_above_the_log_end_is_not_trusted) {
  fill();
  ASSERT_TRUE(replace_file(world.disk, "t-0/00000000000000000031.snapshot", BytesView::of("nonsense")).ok());
  world.kill();
  expect_all();
  EXPECT_EQ(count(Mark::snapshot_ahead), 1U);
}

TEST_F(Recovery, epochs_do_not_depend_on_their_file) {
  Log& log = world.create();
  for (int i = 0; i < 20; ++i) {
    world.epoch = LeaderEpoch(i / 5);
    expected[i] = "record " + std::to_string(i);
    world.append(log, {expected[i]}, {.id = ProducerId(1), .epoch = ProducerEpoch(0), .sequence = Sequence(i)});
  }
  world.restart();
  const LeaderEpochs before = world.ready().epochs();
  ASSERT_EQ(before.lines().size(), 4U);
  world.restart();
  flip("t-0/" + std::string(kLeaderEpochFile), 9);
  EXPECT_EQ(world.ready().epochs(), before);
  world.restart();
  ASSERT_TRUE(world.disk.unlink("t-0/" + std::string(kLeaderEpochFile)).ok());
  EXPECT_EQ(world.ready().epochs(), before);
  // An import takes them from the batches.
  recovery_testing::unlink_journal(world.disk);
  world.kill();
  EXPECT_EQ(world.ready().epochs(), before);
  EXPECT_EQ(count(Mark::imported), 1U);
}

TEST_F(Recovery, the_side_file_may_be_missing_or_damaged) {
  fill();
  world.restart();
  flip("t-0/" + std::string(kSideFile), 20);
  expect_all();
  EXPECT_EQ(count(Mark::side_file_damaged), 1U);
  world.restart();
  ASSERT_TRUE(world.disk.unlink("t-0/" + std::string(kSideFile)).ok());
  expect_all();
  EXPECT_GT(count(Mark::side_file_missing), 0U);
}

// Only an import reads them.
TEST_F(Recovery, kafkas_checkpoints_may_be_missing_or_damaged) {
  fill();
  for (const bool has_journal : {true, false}) {
    for (const std::string_view file : {kRecoveryPointFile, kLogStartFile}) {
      for (const bool is_missing : {false, true}) {
        recovery_testing::stop(world);
        const Bytes bytes = read_whole_file(world.disk, file, 1 << 20).value();
        ASSERT_TRUE(replace_file(world.disk, file, bytes.view().first(bytes.size() / 2)).ok());
        ASSERT_TRUE(!is_missing || world.disk.unlink(file).ok());
        if (!has_journal) recovery_testing::unlink_journal(world.disk);
        world.kill();
        expect_all();
      }
    }
    EXPECT_EQ(count(Mark::checkpoint_damaged), has_journal ? 0U : 2U);
    EXPECT_EQ(count(Mark::imported), has_journal ? 0U : 4U);
  }
}

TEST_F(Recovery, the_folder_of_another_topic_is_not_served) {
  fill();
  world.restart();
  BytesBuffer bytes;
  encode_partition_metadata(LogWorld::topic_id("other"), bytes);
  ASSERT_TRUE(replace_file(world.disk, "t-0/" + std::string(kPartitionMetadataFile), bytes.view()).ok());
  expect_quarantined();
  EXPECT_EQ(count(Mark::foreign_partition_metadata), 1U);
}

TEST_F(Recovery, the_metadata_file_is_rebuilt) {
  fill();
  world.restart();
  flip("t-0/" + std::string(kPartitionMetadataFile), 2);
  expect_all();
  EXPECT_EQ(count(Mark::metadata_damaged), 1U);
  world.restart();
  ASSERT_TRUE(world.disk.unlink("t-0/" + std::string(kPartitionMetadataFile)).ok());
  expect_all();
  EXPECT_EQ(count(Mark::metadata_missing), 1U);
  EXPECT_TRUE(world.disk.status("t-0/" + std::string(kPartitionMetadataFile)).ok());
}

TEST_F(Recovery, leftovers_are_removed) {
  fill();
  world.restart();
  for (const char* name : {"00000000000000000003.log.cleaned", "00000000000000000003.log.deleted", "x.tmp"}) {
    ASSERT_TRUE(world.disk.create("t-0/" + std::string(name)).ok());
  }
  expect_all();
  EXPECT_TRUE(names(".cleaned").empty() && names(".deleted").empty() && names(".tmp").empty());
}

}  // namespace
}  // namespace ottla::log_testing
