// The compactor and retention over whole logs, with syncs, checkpoints and crashes around them.
#include <gtest/gtest.h>

#include <cstdio>
#include <map>
#include <string>

#include "core/cleanup/compactor.h"
#include "core/cleanup/retention.h"
#include "core/io/whole_file.h"
#include "core/log/tests/log_testing.h"
#include "core/record/record_iterator.h"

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

  void begin() {
    compactor = std::make_unique<Compactor>(world.directory(), world.jobs, entropy_, Compactor::Options{});
  }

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
      compactor->tick({&candidate, 1}, world.wall, world.now);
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
  CompactorWorld one(1);
  one.put_many(500, 20);
  one.run_until_idle();
  const int64_t size = one.log().size();
  one.compact();
  EXPECT_EQ(one.compactor->passes_count(), 1U);
  EXPECT_LT(one.log().size(), size / 2);
  EXPECT_EQ(one.newest(), one.model);
  EXPECT_EQ(one.compactor->compacted_end({"t", PartitionIndex(0)}), one.log().active().base());
}

TEST(Compactor, remembers_compacted_ends_over_a_clean_shutdown_but_not_over_a_crash) {
  CompactorWorld one(1);
  one.put_many(500, 20);
  one.run_until_idle();
  one.compact();
  const Offset compacted = one.compactor->compacted_end({"t", PartitionIndex(0)});
  ASSERT_GT(compacted, Offset(0));
  one.world.restart();
  one.begin();
  EXPECT_EQ(one.compactor->compacted_end({"t", PartitionIndex(0)}), compacted);
  EXPECT_EQ(one.newest(), one.model);
  one.world.crash();
  one.begin();
  EXPECT_EQ(one.compactor->compacted_end({"t", PartitionIndex(0)}), Offset(0));
  EXPECT_EQ(one.newest(), one.model);
}

// After the crash, the broker shut down cleanly before it had looked at any log. That makes the old checkpoint no
// better.
TEST(Compactor, forgets_compacted_ends_over_a_crash_even_if_a_clean_shutdown_follows) {
  CompactorWorld one(1);
  one.put_many(500, 20);
  one.run_until_idle();
  one.compact();
  const TopicPartition partition{"t", PartitionIndex(0)};
  ASSERT_GT(one.compactor->compacted_end(partition), Offset(0));
  one.world.crash();
  one.world.restart();
  ASSERT_TRUE(one.world.directory().started_clean());
  one.begin();
  EXPECT_EQ(one.compactor->compacted_end(partition), Offset(0));
}

// A compacted end that became greater on the disk is worse than none. A tombstone below it is removed when it expires,
// and if the value that it hides was never removed, that value comes back.
TEST(Compactor, ignores_a_damaged_checkpoint) {
  CompactorWorld one(1);
  one.put_many(500, 20);
  one.run_until_idle();
  one.compact();
  const TopicPartition partition{"t", PartitionIndex(0)};
  const Offset compacted = one.compactor->compacted_end(partition);
  ASSERT_GT(compacted, Offset(0));
  one.world.restart();
  int cases = 0;
  const auto trusted_after = [&](std::string_view path, const std::string& bytes) {
    const Bytes intact = read_whole_file(one.world.disk, path, 1 << 20).value();
    EXPECT_TRUE(replace_file(one.world.disk, path, BytesView::of(bytes)).ok());
    one.begin();
    EXPECT_TRUE(replace_file(one.world.disk, path, intact).ok());
    ++cases;
    return one.compactor->compacted_end(partition);
  };
  for (const std::string_view path : {kCleanerFile, kCleanerChecksumFile}) {
    const std::string intact(read_whole_file(one.world.disk, path, 1 << 20).value().view().text());
    EXPECT_EQ(trusted_after(path, intact), compacted);
    for (size_t at = 0; at < intact.size(); ++at) {
      EXPECT_EQ(trusted_after(path, intact.substr(0, at)), Offset(0));
      for (unsigned bit = 0; bit < 8; ++bit) {
        std::string flipped = intact;
        flipped[at] = static_cast<char>(flipped[at] ^ (1 << bit));
        EXPECT_EQ(trusted_after(path, flipped), Offset(0)) << path << " at " << at;
      }
    }
    EXPECT_EQ(trusted_after(path, std::string(intact.size(), '\0')), Offset(0));
    ASSERT_TRUE(one.world.disk.unlink(path).ok());
    one.begin();
    EXPECT_EQ(one.compactor->compacted_end(partition), Offset(0));
    ASSERT_TRUE(replace_file(one.world.disk, path, BytesView::of(intact)).ok());
  }
  std::printf("cleaner-offset-checkpoint and ottla.cleaned: %d cases\n", cases);
}

TEST(Compactor, drops_its_result_when_the_log_was_truncated_meanwhile) {
  CompactorWorld one(1);
  one.put_many(300, 20);
  one.run_until_idle();
  const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, one.log().log_end()};
  one.compactor->tick({&candidate, 1}, one.world.wall, one.world.now);
  ASSERT_TRUE(one.compactor->compacting());
  ASSERT_TRUE(one.log().truncate_to(Offset(40)).ok());
  one.run_until_idle();
  EXPECT_EQ(one.compactor->passes_count(), 0U);
  EXPECT_EQ(one.log().log_end(), Offset(40));
  (void)one.newest();
  EXPECT_EQ(one.records, 40) << "nothing of it was compacted";
}

TEST(Compactor, loses_nothing_in_a_power_loss_at_any_point) {
  int power_losses = 0;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    for (uint64_t changes = 0;; ++changes) {
      CompactorWorld one(seed * 1000 + changes);
      one.put_many(120, 12);
      one.run_until_idle();
      one.compact();
      one.put_many(60, 12);
      one.run_until_idle();
      one.world.wall = one.world.wall + Duration::from_s(2);
      one.world.disk.cut_power_after(changes);
      one.compact();
      const bool done = one.world.disk.has_power();
      one.world.crash();
      one.begin();
      ASSERT_EQ(one.newest(), one.model) << "seed " << seed << ", power loss after " << changes << "\n"
                                         << one.world.lines.text();
      one.world.wall = one.world.wall + Duration::from_s(2);
      one.compact();
      ASSERT_EQ(one.newest(), one.model) << "seed " << seed << ", compacted again after a power loss after " << changes;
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
  CompactorWorld one(1, settings);
  one.put_many(100, 10);
  one.run_until_idle();
  one.world.wall = one.world.wall + Duration::from_s(4);
  one.put_many(100, 10);
  one.run_until_idle();
  const size_t before = one.log().segment_count();
  one.world.wall = one.world.wall + Duration::from_s(2);
  const auto released = apply_retention(one.log(), one.log().log_end(), one.world.wall, one.world.now, one.world.marks);
  ASSERT_TRUE(released.ok());
  EXPECT_GT(*released, 1U);
  EXPECT_EQ(one.log().segment_count(), before - *released);
  EXPECT_GT(one.log().log_start(), Offset(50));
  EXPECT_LE(one.log().log_start(), Offset(100));
  one.compact();
  EXPECT_EQ(one.log().pending_deletion_count(), 0U);
  const Offset start = one.log().log_start();
  one.world.crash();
  EXPECT_EQ(one.world.ready().log_start(), start);

  one.world.wall = one.world.wall + Duration::from_s(60);
  ASSERT_TRUE(apply_retention(one.log(), one.log().log_end(), one.world.wall, one.world.now, one.world.marks).ok());
  EXPECT_EQ(one.log().log_start(), one.log().log_end()) << "all of it is expired";
  EXPECT_EQ(one.log().segment_count(), 1U);
  EXPECT_TRUE(one.log().active().empty());
}

// log.cleaner.io.max.bytes.per.second
TEST(CompactorLog, a_pass_pauses_until_its_rate_is_within_the_limit) {
  CompactorWorld one(1);
  one.put_many(400, 20);
  one.run_until_idle();
  const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, one.log().log_end()};
  const double rate = 2000;
  const Instant began = one.world.now;
  const auto is_done = [&] { return one.compactor->passes_count() > 0; };
  for (int turn = 0; turn < 10'000 && !is_done(); ++turn) {
    one.compactor->resume(rate, one.world.now);
    one.compactor->tick({&candidate, 1}, one.world.wall, one.world.now);
    one.run_until_idle();
    if (one.compactor->next_deadline() != Instant::never()) one.world.now = one.compactor->next_deadline();
  }
  ASSERT_TRUE(is_done());
  // The pass reads the closed segments at least once.
  const auto closed_size = static_cast<double>(one.log().segment(0).size());
  EXPECT_GT(static_cast<double>((one.world.now - began).ms()), closed_size / rate * 1000);
  EXPECT_EQ(one.newest(), one.model);
}

}  // namespace
}  // namespace ottla::log_testing
