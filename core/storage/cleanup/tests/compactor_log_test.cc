// The compactor and retention over whole logs, with syncs, checkpoints and crashes around them.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "core/foundation/io/whole_file.h"
#include "core/protocol/record/record_iterator.h"
#include "core/storage/cleanup/compactor.h"
#include "core/storage/cleanup/retention.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

LogSettings compacted() {
  LogSettings settings;
  settings.compacts = true;
  settings.deletes = false;
  settings.segment_size_max = 2000;
  settings.min_cleanable_dirty_ratio = 0.0;
  settings.delete_retention_ms = 1000;
  settings.file_delete_delay = Duration();
  return settings;
}

using Values = std::map<std::string, std::string>;

class CompactorWorld {
 public:
  explicit CompactorWorld(uint64_t seed, const LogSettings& settings = compacted())
      : world(seed, settings), entropy_(seed), prng_(seed) {
    world.create();
    world.run_until_idle();
    begin();
  }

  void begin() { compactor = std::make_unique<Compactor>(world.directory(), entropy_, Compactor::Options{}); }

  Log& log() { return *world.directory().find({"t", PartitionIndex(0)}); }

  void put(const std::string& key, std::optional<std::string> value) {
    BatchBuilder builder;
    BytesBuffer out;
    builder.start({}, out);
    builder.append({.timestamp = world.wall,
                    .key = BytesView::of(key),
                    .value = value ? std::optional(BytesView::of(*value)) : std::nullopt});
    builder.finish();
    ASSERT_TRUE(
        log()
            .appender
            .append_as_leader(
                {.batch = out.freeze(), .epoch = LeaderEpoch(0), .max_timestamp = world.wall, .now = world.wall})
            .ok());
    if (value) {
      model[key] = *value;
    } else {
      model.erase(key);
    }
  }
  void put_many(int count, int keys) {
    for (int i = 0; i < count; ++i) {
      const std::string key = "k" + std::to_string(prng_.below(static_cast<uint64_t>(keys)));
      if (prng_.chance(1, 6)) {
        put(key, std::nullopt);
      } else {
        put(key, "v" + std::to_string(next_++));
      }
    }
  }

  // Runs the jobs of the compactor and the directory, and sync rounds, until nothing is left to do.
  void run_until_idle() {
    for (int turn = 0; turn < 200; ++turn) {
      while (world.jobs.count() > 0) {
        auto done = world.jobs.step();
        if (!done) continue;
        if (!compactor->completed(done->first, *done->second, world.now)) {
          world.directory().completed(done->first, std::move(done->second));
        }
      }
      world.directory().sync();
      if (world.jobs.count() == 0) return;
    }
  }
  void compact() {
    const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, log().log_end()};
    // A tick may have to bring a segment's indexes into memory first.
    const uint64_t passes = compactor->passes_count();
    for (int tick = 0; tick < 60 && compactor->passes_count() == passes && world.disk.has_power(); ++tick) {
      compactor->compact(candidate, world.wall, world.now);
      run_until_idle();
    }
    world.now = world.now + Duration::from_s(61);
    world.directory().tick(world.now, world.wall);
    run_until_idle();
  }

  Values newest() {
    Values values;
    records = 0;
    Log& ready = world.ready();
    DecompressionScratch scratch;
    std::set<std::string> compacted_keys;
    for (Offset offset = ready.log_start(); offset < ready.log_end();) {
      const auto read = world.read_once(ready, {.offset = offset, .end = ready.log_end(), .size_max = 1 << 20});
      if (!read.ok() || read->records.size == 0) break;
      BytesBuffer bytes;
      bytes.resize(static_cast<size_t>(read->records.size));
      EXPECT_TRUE(read_exactly(*read->records.file, read->records.position, {bytes.data(), bytes.size()}).ok());
      for (BytesView rest = bytes.view(); !rest.empty();) {
        const BatchView batch = BatchView::first_of(rest).value();
        RecordIterator iterator(batch, scratch);
        RecordView record;
        while (iterator.next(record).value()) {
          ++records;
          EXPECT_TRUE(record.offset() >= ready.compaction.compacted_end() ||
                      compacted_keys.emplace(record.key()->text()).second)
              << "the compacted end is too high, at " << record.offset().value();
          if (record.has_value()) {
            values[std::string(record.key()->text())] = std::string(record.value()->text());
          } else {
            values.erase(std::string(record.key()->text()));
          }
        }
        offset = batch.next_offset();
        rest = rest.from(batch.size());
      }
    }
    return values;
  }

  LogWorld world;
  std::unique_ptr<Compactor> compactor;
  Values model;
  int records = 0;

 private:
  sim::SeededEntropy entropy_;
  Prng prng_;
  int next_ = 0;
};

TEST(Compactor, compacts_a_log_without_changing_its_values) {
  CompactorWorld world(1);
  world.put_many(500, 20);
  world.run_until_idle();
  const int64_t size = world.log().size();
  world.compact();
  EXPECT_EQ(world.compactor->passes_count(), 1U);
  EXPECT_LT(world.log().size(), size / 2);
  EXPECT_EQ(world.newest(), world.model);
  EXPECT_EQ(world.log().compaction.compacted_end(), world.log().segments.active().base());
}

TEST(Compactor, remembers_the_compacted_end_over_a_shutdown_and_a_crash) {
  CompactorWorld world(1);
  world.put_many(500, 20);
  world.run_until_idle();
  world.compact();
  const Offset compacted = world.log().compaction.compacted_end();
  ASSERT_GT(compacted, Offset(0));
  for (const auto end_process : {&LogWorld::crash, &LogWorld::restart}) {
    (world.world.*end_process)();
    world.begin();
    EXPECT_EQ(world.newest(), world.model);
    EXPECT_EQ(world.log().compaction.compacted_end(), compacted);
    world.compact();
    EXPECT_EQ(world.compactor->passes_count(), 0U);
  }
}

// Without the journal, the files may be those from before a pass.
TEST(Compactor, an_imported_log_counts_as_not_compacted) {
  CompactorWorld world(1);
  world.put_many(500, 20);
  world.run_until_idle();
  world.compact();
  ASSERT_TRUE(replace_file(world.world.disk, kHighWatermarkFile, BytesView::of("0\n0\n")).ok());
  ASSERT_TRUE(replace_file(world.world.disk, kCleanerFile, BytesView::of("0\n1\nt 0 400\n")).ok());
  world.world.restart();
  world.begin();
  EXPECT_EQ(world.newest(), world.model);
  EXPECT_EQ(world.log().compaction.compacted_end(), Offset(0));
  EXPECT_FALSE(world.world.disk.status(kCleanerFile).ok()) << "it would mislead Kafka after a truncation";
}

TEST(Compactor, drops_its_result_when_the_log_was_truncated_meanwhile) {
  CompactorWorld world(1);
  world.put_many(300, 20);
  world.run_until_idle();
  const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, world.log().log_end()};
  world.compactor->compact(candidate, world.world.wall, world.world.now);
  ASSERT_TRUE(world.compactor->compacting());
  ASSERT_TRUE(world.log().loader.truncate_to(Offset(40)).ok());
  world.run_until_idle();
  EXPECT_EQ(world.compactor->passes_count(), 0U);
  EXPECT_EQ(world.log().log_end(), Offset(40));
  (void)world.newest();
  EXPECT_EQ(world.records, 40) << "nothing of it was compacted";
}

TEST(Compactor, loses_nothing_in_a_power_loss_at_any_point) {
  int power_losses = 0;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    for (uint64_t changes = 0;; ++changes) {
      CompactorWorld world(seed * 1000 + changes);
      world.put_many(120, 12);
      world.run_until_idle();
      world.compact();
      world.put_many(60, 12);
      world.run_until_idle();
      world.world.wall = world.world.wall + Duration::from_s(2);
      world.world.disk.cut_power_after(changes);
      world.compact();
      const bool done = world.world.disk.has_power();
      world.world.crash();
      world.begin();
      ASSERT_EQ(world.newest(), world.model) << "seed " << seed << ", power loss after " << changes << "\n"
                                             << world.world.lines.text();
      world.world.wall = world.world.wall + Duration::from_s(2);
      world.compact();
      ASSERT_EQ(world.newest(), world.model)
          << "seed " << seed << ", compacted again after a power loss after " << changes;
      if (done) break;
      ++power_losses;
    }
  }
  EXPECT_GT(power_losses, 60);
}

TEST(RetentionOfALog, removes_expired_segments_and_their_files) {
  LogSettings settings = compacted();
  settings.compacts = false;
  settings.deletes = true;
  settings.retention_ms = 5000;
  CompactorWorld world(1, settings);
  world.put_many(100, 10);
  world.run_until_idle();
  world.world.wall = world.world.wall + Duration::from_s(4);
  world.put_many(100, 10);
  world.run_until_idle();
  const size_t before = world.log().segments.count();
  world.world.wall = world.world.wall + Duration::from_s(2);
  const auto released =
      apply_retention(world.log(), world.log().log_end(), world.world.wall, world.world.now, world.world.marks);
  ASSERT_TRUE(released.ok());
  EXPECT_GT(*released, 1U);
  EXPECT_EQ(world.log().segments.count(), before - *released);
  EXPECT_GT(world.log().log_start(), Offset(50));
  EXPECT_LE(world.log().log_start(), Offset(100));
  world.compact();
  EXPECT_EQ(world.log().sealer.deletions().count(), 0U);
  const Offset start = world.log().log_start();
  world.world.crash();
  EXPECT_EQ(world.world.ready().log_start(), start);

  world.world.wall = world.world.wall + Duration::from_s(60);
  ASSERT_TRUE(
      apply_retention(world.log(), world.log().log_end(), world.world.wall, world.world.now, world.world.marks).ok());
  EXPECT_EQ(world.log().log_start(), world.log().log_end()) << "all of it is expired";
  EXPECT_EQ(world.log().segments.count(), 1U);
  EXPECT_TRUE(world.log().segments.active().empty());
}

TEST(CompactorLog, a_shutdown_completes_a_truncation_that_waits_for_a_pass) {
  for (const bool is_paused : {false, true}) {
    SCOPED_TRACE(is_paused);
    CompactorWorld world(1);
    world.world.external_job_handler = [&](JobId id, Job& job) {
      return world.compactor->completed(id, job, world.world.now);
    };
    world.put_many(400, 20);
    world.run_until_idle();
    const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, world.log().log_end()};
    world.compactor->set_rate_max(2000);
    world.compactor->compact(candidate, world.world.wall, world.world.now);
    if (is_paused) world.world.run_jobs();
    ASSERT_TRUE(world.compactor->compacting());
    const Offset end = world.log().log_end() - 1;
    ASSERT_TRUE(world.log().loader.truncate_to(end).ok());
    world.compactor->stop();
    world.world.directory().stop();
    for (int turn = 0; turn < 100 && !world.world.directory().stopped(); ++turn) {
      world.world.directory().tick(world.world.now, world.world.wall);
      world.world.run_jobs();
    }
    world.world.crash();
    EXPECT_TRUE(world.world.directory().started_clean);
    EXPECT_TRUE(world.log().ends_known() && world.log().log_end() <= end) << "the truncation is not done";
  }
}

// log.cleaner.io.max.bytes.per.second
TEST(CompactorLog, a_pass_pauses_until_its_rate_is_within_the_limit) {
  CompactorWorld world(1);
  world.put_many(400, 20);
  world.run_until_idle();
  const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, world.log().log_end()};
  const double rate = 2000;
  world.compactor->set_rate_max(rate);
  const Instant began = world.world.now;
  const auto is_done = [&] { return world.compactor->passes_count() > 0; };
  for (int turn = 0; turn < 10'000 && !is_done(); ++turn) {
    world.compactor->compact(candidate, world.world.wall, world.world.now);
    world.run_until_idle();
    if (world.compactor->next_deadline() != Instant::never()) world.world.now = world.compactor->next_deadline();
  }
  ASSERT_TRUE(is_done());
  // The pass reads the closed segments at least once.
  const auto closed_size = static_cast<double>(world.log().segments[0].size());
  EXPECT_GT(static_cast<double>((world.world.now - began).ms()), closed_size / rate * 1000);
  EXPECT_EQ(world.newest(), world.model);
}

// Each group that waits has a file beside its originals, and a shutdown has to complete all of them.
TEST(CompactorLog, a_pass_waits_for_the_log_to_take_its_groups_over) {
  CompactorWorld world(1);
  world.put_many(3000, 2000);
  world.run_until_idle();
  ASSERT_GT(world.log().segments.count(), 100U);
  world.compactor->compact({{"t", PartitionIndex(0)}, world.log().log_end()}, world.world.wall, world.world.now);
  size_t most = 0;
  while (world.world.jobs.count() > 0) {
    auto done = world.world.jobs.step();
    if (done && !world.compactor->completed(done->first, *done->second, world.world.now))
      world.world.directory().completed(done->first, std::move(done->second));
    most = std::max(most, world.log().compaction.replacement_count());
  }
  EXPECT_EQ(world.compactor->passes_count(), 1U);
  EXPECT_LE(most, 4U);
  EXPECT_EQ(world.newest(), world.model);
}

}  // namespace
}  // namespace ottla::log_testing
