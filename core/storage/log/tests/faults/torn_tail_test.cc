// Truncates a log's files at every byte of the last three batches. If acknowledged records are lost, recovery must
// report it. If not, it must keep exactly the batches before the truncation.
#include <gtest/gtest.h>

#include <cstdio>

#include "core/foundation/base/prng.h"
#include "core/storage/cleanup/compactor.h"
#include "core/storage/log/tests/faults/matrix_testing.h"

namespace ottla::log_testing {
namespace {

LogSettings settings_of(int64_t segment_size_max) {
  LogSettings settings;
  settings.segment_size_max = segment_size_max;
  settings.index_interval = 100;
  settings.file_delete_delay = Duration();
  return settings;
}

// The bytes that the crash left after the tear.
enum class TailContent : uint8_t { nothing, zeros, noise, nothing_of_later_files };
constexpr TailContent kTailContents[] = {TailContent::nothing, TailContent::zeros, TailContent::noise,
                                         TailContent::nothing_of_later_files};

void tear(DiskImage& image, const std::string& path, size_t at, TailContent rest) {
  std::string& bytes = image.files[path];
  Prng prng(at);
  for (size_t position = at; position < bytes.size(); ++position) {
    bytes[position] = rest == TailContent::noise ? static_cast<char>(prng.next()) : '\0';
  }
  if (rest == TailContent::nothing || rest == TailContent::nothing_of_later_files) bytes.resize(at);
  if (rest != TailContent::nothing_of_later_files) return;
  std::erase_if(image.files, [&](const auto& file) {
    return file.first.starts_with(RecordedLog::kPartitionDirectory) && file.first.ends_with(kLogSuffix) &&
           file.first > path;
  });
}

struct Counts {
  int truncated = 0;
  int quarantined = 0;
  int whole = 0;
};

class TornTail : public ::testing::Test {
 protected:
  // Truncates the last three batches at every byte, beginning in the segment at `last_path`, and starts on each result.
  void tear_everywhere(RecordedLog& scenario, const DiskImage& image, const std::string& last_path) {
    Counts counts;
    auto paths = image.paths(RecordedLog::kPartitionDirectory, kLogSuffix);
    while (paths.back() != last_path) paths.pop_back();
    size_t batches = 3;
    for (; batches > 0 && !paths.empty(); paths.pop_back()) {
      const std::vector<size_t> bounds = batch_bounds(image.files.at(paths.back()));
      const size_t count = std::min(batches, bounds.size() - 1);
      batches -= count;
      for (size_t at = bounds[bounds.size() - 1 - count]; at < bounds.back(); ++at) {
        for (const TailContent rest : kTailContents) {
          if (rest == TailContent::nothing_of_later_files && paths.back() == last_path) continue;
          DiskImage damaged = image;
          tear(damaged, paths.back(), at, rest);
          SCOPED_TRACE(paths.back() + " torn at " + std::to_string(at) + ", rest " +
                       std::to_string(static_cast<int>(rest)));
          check(scenario, damaged, counts);
          if (HasFailure()) return;
        }
      }
    }
    ASSERT_EQ(batches, 0U);
    std::printf("%-55s %5d cases: %5d truncated, %5d quarantined, %3d whole\n",
                ::testing::UnitTest::GetInstance()->current_test_info()->name(),
                counts.truncated + counts.quarantined + counts.whole, counts.truncated, counts.quarantined,
                counts.whole);
    total += counts.truncated + counts.quarantined;
    truncated_count = counts.truncated;
    quarantined = counts.quarantined;
  }
  static void check(RecordedLog& scenario, const DiskImage& damaged, Counts& counts) {
    const auto intact = scenario.intact_end(damaged);
    const Found found = scenario.start_on(damaged);
    if (!intact.has_value() || *intact < scenario.acknowledged_end()) {
      EXPECT_EQ(found.result, Found::quarantined)
          << "ends at " << found.log_end.value() << ", was acknowledged up to " << scenario.acknowledged_end().value();
      EXPECT_NE(found.failure_reason.find(kLogSuffix), std::string::npos) << found.failure_reason;
      ++counts.quarantined;
      return;
    }
    EXPECT_EQ(found.result, Found::served) << found.failure_reason;
    EXPECT_EQ(found.log_end, *intact);
    ++(*intact < scenario.log_end() ? counts.truncated : counts.whole);
  }
  static std::string active_path(RecordedLog& scenario) {
    return std::string(RecordedLog::kPartitionDirectory) + scenario.log().segments.active().file_name();
  }
  // Writes several segments, which are synced and checkpointed.
  static void write_history(RecordedLog& scenario) {
    for (int i = 0; i < 8; ++i) scenario.produce(1, {"record " + std::to_string(i)});
    scenario.world.epoch = LeaderEpoch(2);
    for (int i = 8; i < 12; ++i) scenario.produce(1, {"record " + std::to_string(i)});
    scenario.checkpoint();
  }

  int total = 0;
  int truncated_count = 0;
  int quarantined = 0;
};

TEST_F(TornTail, after_a_clean_shutdown) {
  RecordedLog scenario(settings_of(600));
  write_history(scenario);
  for (int i = 0; i < 3; ++i) scenario.produce(2, {"a", "b"});
  const std::string path = active_path(scenario);
  scenario.stop();
  tear_everywhere(scenario, scenario.image(), path);
  EXPECT_EQ(truncated_count, 0);
}

TEST_F(TornTail, after_a_crash_before_the_sync) {
  RecordedLog scenario(settings_of(600));
  write_history(scenario);
  ASSERT_TRUE(scenario.log().appender.roll().ok());
  for (int i = 0; i < 3; ++i) scenario.produce(2, {"a", "b"});
  tear_everywhere(scenario, scenario.image(), active_path(scenario));
  EXPECT_EQ(quarantined, 0);
}

TEST_F(TornTail, after_a_crash_with_the_synced_end_among_the_last_batches) {
  RecordedLog scenario(settings_of(600));
  write_history(scenario);
  scenario.produce(2, {"a", "b"});
  scenario.checkpoint();
  scenario.world.epoch = LeaderEpoch(3);
  for (int i = 0; i < 2; ++i) scenario.produce(2, {"c", "d"});
  tear_everywhere(scenario, scenario.image(), active_path(scenario));
  EXPECT_GT(quarantined, 0);
  EXPECT_GT(truncated_count, 0);
}

TEST_F(TornTail, is_written_again_from_the_copies_in_the_journal) {
  RecordedLog scenario(settings_of(600));
  write_history(scenario);
  ASSERT_TRUE(scenario.log().appender.roll().ok());
  scenario.checkpoint();
  for (int i = 0; i < 3; ++i) scenario.produce(2, {"a", "b"});
  scenario.sync();
  ASSERT_FALSE(scenario.log().manifest().copies.empty());
  const DiskImage image = scenario.image();
  const std::string path = active_path(scenario);
  for (size_t at = 0; at < image.files.at(path).size() && !HasFailure(); ++at) {
    SCOPED_TRACE(at);
    DiskImage damaged = image;
    tear(damaged, path, at, kTailContents[at % std::size(kTailContents)]);
    const Found found = scenario.start_on(damaged);
    EXPECT_EQ(found.result, Found::served) << found.failure_reason;
    EXPECT_EQ(found.log_end, scenario.log_end());
  }
}

TEST_F(TornTail, across_rolls_before_the_sync) {
  RecordedLog scenario(settings_of(150));  // a segment holds one batch
  write_history(scenario);
  for (int i = 0; i < 3; ++i) scenario.produce(1, {"after " + std::to_string(i), "that"});
  ASSERT_GT(scenario.log().segments.count(), 10U);
  tear_everywhere(scenario, scenario.image(), active_path(scenario));
  EXPECT_EQ(quarantined, 0);
}

TEST_F(TornTail, across_rolls_with_a_seal_before_the_sync) {
  RecordedLog scenario(settings_of(150));
  write_history(scenario);
  for (int i = 0; i < 3; ++i) scenario.produce(1, {"after " + std::to_string(i), "that"});
  // Writes a snapshot and the side file, which know batches that are not synced.
  scenario.log().sealer.seal(scenario.world.now, false);
  scenario.world.run_jobs();
  tear_everywhere(scenario, scenario.image(), active_path(scenario));
  EXPECT_EQ(quarantined, 0);
}

TEST_F(TornTail, across_rolls_after_a_clean_shutdown) {
  RecordedLog scenario(settings_of(150));
  write_history(scenario);
  const std::string path = active_path(scenario);
  scenario.stop();
  tear_everywhere(scenario, scenario.image(), path);
  EXPECT_EQ(truncated_count, 0);
}

TEST_F(TornTail, of_transactions_before_the_sync) {
  RecordedLog scenario(settings_of(600));
  write_history(scenario);
  scenario.produce(5, {"open before", "and after"}, true);
  scenario.produce(4, {"aborted"}, true);
  scenario.end_transaction(4, false);
  scenario.checkpoint();
  scenario.produce(4, {"to be aborted"}, true);
  scenario.produce(4, {"this, too"}, true);
  scenario.end_transaction(5, true);
  scenario.end_transaction(4, false);
  tear_everywhere(scenario, scenario.image(), active_path(scenario));
  EXPECT_EQ(quarantined, 0);
}

TEST_F(TornTail, of_transactions_across_rolls_before_the_sync) {
  RecordedLog scenario(settings_of(150));
  write_history(scenario);
  scenario.produce(4, {"aborted across segments"}, true);
  scenario.end_transaction(4, false);
  scenario.checkpoint();
  scenario.produce(4, {"again aborted across segments"}, true);
  scenario.end_transaction(4, false);
  scenario.produce(4, {"and open"}, true);
  tear_everywhere(scenario, scenario.image(), active_path(scenario));
  EXPECT_EQ(quarantined, 0);
}

class TornTailOfCompacted : public TornTail {
 protected:
  TornTailOfCompacted() : scenario(compacted()), entropy_(1), compactor_(scenario.world.directory(), entropy_, {}) {
    scenario.world.external_job_handler = [this](JobId id, Job& job) {
      return compactor_.completed(id, job, scenario.world.now);
    };
    for (int i = 0; i < 40; ++i) {
      const std::string key = "k" + std::to_string(i % 13);
      if (i % 9 == 8) {
        scenario.produce(1, {key + "=-"});
      } else {
        scenario.produce(i % 3, {key + "=" + std::to_string(i), "x" + key + "=" + std::to_string(i)});
      }
    }
    scenario.produce(4, {"k1=never"}, true);
    scenario.end_transaction(4, false);
    EXPECT_TRUE(scenario.log().appender.roll().ok());
    scenario.append({"k1=last"});
    scenario.checkpoint();
    const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, scenario.log().log_end()};
    const int64_t size = scenario.log().size();
    compactor_.compact(candidate, scenario.world.wall, scenario.world.now);
    scenario.world.run_until_idle();
    EXPECT_EQ(compactor_.passes_count(), 1U);
    EXPECT_LT(scenario.log().size(), size);
    scenario.reset_baseline();
  }
  static LogSettings compacted() {
    LogSettings settings = settings_of(800);
    settings.compacts = true;
    settings.deletes = false;
    settings.min_cleanable_dirty_ratio = 0;
    return settings;
  }
  std::string compacted_path() {
    const Segment& last_closed = scenario.log().segments[scenario.log().segments.count() - 2];
    return std::string(RecordedLog::kPartitionDirectory) + last_closed.file_name();
  }

  RecordedLog scenario;
  sim::SeededEntropy entropy_;
  Compactor compactor_;
};

TEST_F(TornTailOfCompacted, after_a_clean_shutdown) {
  const std::string path = compacted_path();
  scenario.stop();
  tear_everywhere(scenario, scenario.image(), path);
  EXPECT_EQ(truncated_count, 0);
}

TEST_F(TornTailOfCompacted, after_a_crash) {
  tear_everywhere(scenario, scenario.image(), compacted_path());
  EXPECT_EQ(truncated_count, 0);
}

TEST_F(TornTailOfCompacted, above_compacted_segments_after_a_crash) {
  for (int i = 0; i < 3; ++i) scenario.produce(2, {"k2=" + std::to_string(i)});
  tear_everywhere(scenario, scenario.image(), active_path(scenario));
  EXPECT_EQ(quarantined, 0);
}

}  // namespace
}  // namespace ottla::log_testing
