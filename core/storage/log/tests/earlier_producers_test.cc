// A log that restarts at another one's log start, with the producers of the batches below it.
#include <gtest/gtest.h>

#include "core/storage/log/tests/log_testing.h"
#include "core/storage/log/tests/producer_testing.h"

namespace ottla::log_testing::earlier_producers_tests {

constexpr Offset kStart{5};

ProducerFields sent(int32_t sequence, int64_t id = 7) { return {ProducerId(id), ProducerEpoch(0), Sequence(sequence)}; }

ProducerState below(const producer_testing::Partition& leader, Offset start) {
  return ProducerState::decode_below(start, leader.state.encode_below(start)).value();
}

// Producer 7 has a batch at each offset below kStart.
ProducerState whole_window(const LogWorld& world) {
  producer_testing::Partition leader;
  leader.now = world.wall.ms();
  for (int32_t sequence = 0; sequence < kStart.value(); ++sequence) leader.send(7, 0, sequence, 1);
  return below(leader, kStart);
}

void expect_whole_window(LogWorld& world) {
  for (int32_t sequence = 0; sequence < kStart.value(); ++sequence) {
    const auto retry = world.try_append(world.ready(), {"a"}, sent(sequence));
    ASSERT_TRUE(retry.ok()) << "a retry is refused";
    ASSERT_EQ(retry->first_offset, Offset(sequence)) << "a retry is stored again";
  }
}

// Each of the five batches gets a segment of its own.
Log& fill_window(LogWorld& world) {
  Log& log = world.create();
  for (int32_t sequence = 0; sequence < kStart.value(); ++sequence) {
    world.append(log, {"a"}, sent(sequence));
    EXPECT_TRUE(log.appender.roll().ok());
    world.directory().sync_due();
    world.run_jobs();
  }
  return log;
}

// The process ends after each step of the release. A `replicated` log has not synced its segments, so it is only killed.
TEST(EarlierProducers, outlast_the_release_of_their_segments_and_a_crash) {
  for (const bool is_persisted : {true, false}) {
    for (const int64_t start : {2, 5}) {
      for (int steps = 0; steps < 30; ++steps) {
        SCOPED_TRACE(testing::Message() << is_persisted << " " << start << " " << steps);
        LogSettings settings;
        settings.persisted = is_persisted;
        settings.file_delete_delay = Duration();
        LogWorld world(static_cast<uint64_t>(steps) + 1, settings);
        Log& log = fill_window(world);
        ASSERT_TRUE(log.segments.raise_log_start(Offset(start)).ok());
        log.segments.release_below_log_start(world.now);
        for (int step = 0; step < steps; ++step) {
          world.directory().tick(world.now, world.wall);
          world.directory().sync_due();
          if (world.jobs.count() == 0) break;
          if (auto done = world.jobs.step()) world.directory().completed(done->first, std::move(done->second));
        }
        if (steps == 29) {
          EXPECT_EQ(log.segments[0].base(), Offset(start));
        }
        is_persisted ? world.crash() : world.kill();
        ASSERT_NO_FATAL_FAILURE(expect_whole_window(world));
      }
    }
  }
}

TEST(EarlierProducers, count_as_damaged_if_the_journal_has_only_the_batches_of_a_deleted_folder) {
  LogSettings settings;
  settings.persisted = true;
  LogWorld world(1, settings);
  Log& log = fill_window(world);
  ASSERT_TRUE(log.segments.raise_log_start(kStart).ok());
  log.segments.release_below_log_start(world.now);
  world.run_until_idle();
  world.append(log, {"b"});
  world.run_until_idle();
  ASSERT_FALSE(log.manifest().copies.empty());
  const auto files = world.disk.list("t-0");
  for (const DirectoryEntry& file : *files) ASSERT_TRUE(world.disk.unlink("t-0/" + file.name).ok());
  ASSERT_TRUE(world.disk.remove_directory("t-0").ok());
  world.kill();
  EXPECT_EQ(world.load().state(), LogState::quarantined);
  EXPECT_EQ(world.lines.count_of("its snapshot is missing"), 1U) << world.lines.text();
}

TEST(EarlierProducers, do_not_keep_retention_from_freeing_a_full_disk) {
  LogWorld world(1);
  Log& log = fill_window(world);
  world.disk.faults().add(
      {.operation = IoOperation::write, .code = IoError::no_space, .permanent = true, .path_contains = "t-0"});
  ASSERT_TRUE(log.segments.raise_log_start(Offset(3)).ok());
  log.segments.release_below_log_start(world.now);
  world.directory().tick(world.now, world.wall);
  world.run_until_idle();
  EXPECT_EQ(log.segments[0].base(), Offset(3));
  world.disk.faults().clear();
  ASSERT_TRUE(log.sealer.seal(world.now, false).has_value());
  world.run_until_idle();
  world.crash();
  expect_whole_window(world);
}

TEST(ProducerExpiry, counts_from_the_arrival_of_a_batch_and_not_from_its_timestamp) {
  enum class Way : uint8_t { leader, follower, restart, replay };
  for (const Way way : {Way::leader, Way::follower, Way::restart, Way::replay}) {
    SCOPED_TRACE(static_cast<int>(way));
    LogWorld world(1);
    const Duration expiration = world.settings()->producer_expiration;
    const Timestamp stamped = world.wall;
    const Timestamp arrival = stamped + expiration * 2;
    world.directory().tick(world.now, arrival);
    if (way == Way::follower) {
      const Bytes batch = world.batch({"a"}, sent(0), Offset(0), LeaderEpoch(0));
      ASSERT_TRUE(world.create().appender.append_as_follower(batch, arrival).ok());
    } else {
      world.append(world.create(), {"a"}, sent(0));
    }
    if (way == Way::restart) world.restart();
    if (way == Way::replay) world.kill();
    // A snapshot has the time of the arrival, so a clean restart does not prolong it.
    world.directory().tick(world.now, way == Way::restart ? arrival + expiration / 2 : arrival);
    Log& log = world.ready();
    log.appender.expire_producers(arrival + (expiration - Duration::from_ms(1)));
    const AppendedBatch retry = world.append(log, {"a"}, sent(0));
    ASSERT_TRUE(retry.duplicate);
    EXPECT_EQ(retry.timestamp, stamped);
    EXPECT_EQ(log.producers().find(ProducerId(7))->last_timestamp, stamped);
    log.appender.expire_producers(arrival + expiration);
    EXPECT_TRUE(log.producers().empty());
  }
}

// A snapshot has only a producer's last batch. So without segments and side file, the others are only in memory.
TEST(EarlierProducers, outlast_a_truncation_when_no_file_has_them) {
  LogWorld world(1);
  Log& log = world.create();
  for (int32_t sequence = 0; sequence < 5; ++sequence) {
    world.append(log, {"a"}, sent(sequence));
    ASSERT_TRUE(log.appender.roll().ok());
    world.run_until_idle();
    ASSERT_TRUE(log.sealer.seal(world.now, false).has_value());
    world.run_until_idle();
  }
  ASSERT_TRUE(log.segments.raise_log_start(Offset(3)).ok());
  world.run_until_idle();
  ASSERT_EQ(log.segments.release_below_log_start(world.now), 3U);
  world.run_until_idle();
  ASSERT_TRUE(world.disk.unlink("t-0/ottla.sums").ok());
  world.truncate(log, Offset(4));
  for (int32_t sequence = 0; sequence < 4; ++sequence) {
    const auto retry = world.try_append(log, {"a"}, sent(sequence));
    ASSERT_TRUE(retry.ok() && retry->duplicate) << "the retry of sequence " << sequence << " is not recognized";
  }
}

TEST(EarlierProducers, have_only_the_batches_below_the_start) {
  producer_testing::Partition leader;
  leader.mark(9, 3, false);
  leader.send(7, 0, 0, 2);
  ASSERT_EQ(leader.send(7, 0, 2, 3), "3-5");
  leader.send(8, 0, 0, 1);
  EXPECT_TRUE(leader.state.encode_below(Offset(0)).empty());
  producer_testing::Partition follower;
  follower.state = below(leader, kStart);
  EXPECT_FALSE(follower.state.find(ProducerId(8)).has_value());
  EXPECT_EQ(follower.send(7, 0, 0, 2), "again 1-2");
  EXPECT_EQ(follower.send(7, 0, 2, 3), "5-7");
  EXPECT_EQ(follower.send(9, 2, 0, 1), text(LogError::invalid_producer_epoch));

  const Bytes bytes = leader.state.encode_below(leader.end());
  EXPECT_FALSE(ProducerState::decode_below(kStart, bytes).ok());
  for (size_t size = 1; size < bytes.size(); ++size)
    EXPECT_FALSE(ProducerState::decode_below(leader.end(), bytes.view().first(size)).ok()) << size;
}

TEST(EarlierProducers, leave_a_transaction_to_its_batches_above_the_start) {
  producer_testing::Partition leader;
  leader.send(7, 0, 0, 2, true);
  leader.send(8, 0, 0, 3, true);
  producer_testing::Partition follower;
  follower.state = below(leader, kStart);
  EXPECT_EQ(follower.send(7, 0, 0, 2, true), "again 0-1");
  EXPECT_EQ(follower.send(7, 0, 2, 1, true), "5-5");
  EXPECT_EQ(follower.stable(), kStart);
  // Compaction may remove the marker of producer 8 before this replica gets it.
  EXPECT_EQ(follower.mark(7, 0, false), "aborted 5-6, stable 7");
}

// The log restarts, seals a segment, and truncates below the snapshot of that seal.
TEST(EarlierProducers, survive_a_power_cut_at_any_change_once_the_log_was_ready) {
  for (const Offset end : {kStart, kStart + 1}) {
    bool is_done = false;
    for (uint64_t changes = 0; !is_done && !HasFailure(); ++changes) {
      SCOPED_TRACE(testing::Message() << changes << " changes, end " << end.value());
      LogWorld world(changes + 1);
      Log& log = world.create();
      const auto settle = [&] {
        if (world.disk.has_power()) world.run_until_idle();
        return world.disk.has_power() && log.state() == LogState::ready;
      };
      world.disk.cut_power_after(changes);
      const bool was_ready = log.loader.restart_at(kStart, whole_window(world)).ok() && settle();
      is_done = was_ready && world.try_append(log, {"b"}, sent(0, 8)).ok() &&
                world.try_append(log, {"c"}, sent(1, 8)).ok() && log.appender.roll().ok() &&
                world.try_append(log, {"d"}).ok() && settle();
      if (is_done) world.directory().sync_files();
      if (is_done && settle()) log.sealer.seal(world.now, false);
      is_done = is_done && settle() && log.loader.truncate_to(end).ok() && settle();
      world.crash();
      if (!was_ready && world.ready().producers().empty()) continue;
      expect_whole_window(world);
      world.ready().sealer.seal(world.now, false);
      world.run_until_idle();
      world.kill();
      expect_whole_window(world);
      world.restart();
      expect_whole_window(world);
    }
  }
}

// The first recovery has to read an unsealed segment, so it starts from an older snapshot than the second one.
TEST(EarlierProducers, survive_a_recovery_that_starts_before_the_newest_snapshot) {
  LogWorld world(1);
  Log& log = world.create();
  for (int32_t sequence = 0; sequence < kStart.value(); ++sequence) world.append(log, {"a"}, sent(sequence));
  ASSERT_TRUE(log.appender.roll().ok());
  world.sync_files();
  log.sealer.seal(world.now, false);
  world.run_until_idle();
  world.append(log, {"b"});
  ASSERT_TRUE(log.appender.roll().ok());
  log.sealer.seal(world.now, false);
  world.run_jobs();
  world.append(log, {"c"});
  world.disk.faults().add({.operation = IoOperation::write, .permanent = true, .path_contains = "ottla.sums"});
  world.sync_files();
  world.disk.faults().clear();
  for (int recovery = 0; recovery < 2; ++recovery) {
    world.kill();
    expect_whole_window(world);
    world.ready().sealer.seal(world.now, false);
    world.run_until_idle();
  }
}

TEST(EarlierProducers, are_left_out_if_the_disk_has_no_space_for_them) {
  for (const char* file : {".snapshot", "ottla.sums"}) {
    LogWorld world(1);
    Log& log = world.create();
    world.disk.faults().add(
        {.operation = IoOperation::write, .code = IoError::no_space, .permanent = true, .path_contains = file});
    ASSERT_TRUE(log.loader.restart_at(kStart, whole_window(world)).ok());
    world.run_until_idle();
    EXPECT_EQ(world.ready().log_end(), kStart);
    EXPECT_TRUE(log.producers().empty());
  }
}

}  // namespace ottla::log_testing::earlier_producers_tests
