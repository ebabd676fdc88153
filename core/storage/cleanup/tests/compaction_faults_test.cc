// Compaction of random logs changes nothing for consumers, whatever operation fails and whenever the power fails.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "core/foundation/base/prng.h"
#include "core/foundation/model/limits/cleanup.h"
#include "core/sim/sim_disk.h"
#include "core/storage/cleanup/tests/compaction_pass_testing.h"

namespace ottla {
namespace {

using log_testing::at_ms;
using log_testing::CompactedRecord;
using log_testing::FakeLog;
using log_testing::newest;
using log_testing::WrittenBatch;
using sim::SimDisk;

// Writes batches of every kind: transactions that end either way, tombstones, all codecs, several segments.
void write_some_of_everything(FakeLog& log, Prng& prng, int batches) {
  std::set<int64_t> open;
  for (int i = 0; i < batches; ++i) {
    const auto id = static_cast<int64_t>(prng.below(3));
    if (open.contains(id) && prng.chance(1, 3)) {
      log.end_transaction(ProducerId(id), prng.chance(1, 2));
      open.erase(id);
    } else {
      WrittenBatch batch;
      batch.compression = static_cast<CompressionType>(prng.below(kCompressionTypeCount));
      const auto count = prng.below(4) + 1;
      for (uint64_t r = 0; r < count; ++r) {
        std::optional<std::string> value = "v" + std::to_string(i);
        if (prng.chance(1, 5)) value.reset();
        batch.records.emplace_back("k" + std::to_string(prng.below(8)), value);
      }
      if (open.contains(id) || prng.chance(1, 2)) {
        batch.producer = ProducerId(id);
        batch.transactional = true;
        open.insert(id);
      }
      log.write(batch);
    }
    if (prng.chance(1, 6)) log.roll();
  }
  for (const int64_t id : open) log.end_transaction(ProducerId(id), prng.chance(1, 2));
  log.put("last", "one");
  log.roll();
}

LogSettings small_segments() {
  LogSettings settings;
  settings.segment_size_max = 1500;
  settings.delete_retention_ms = 100;
  return settings;
}

// Checks what must hold for a log after any number of passes, whole or broken off.
void expect_the_same_log(const FakeLog::Content& before, const FakeLog::Content& after, const std::string& what) {
  EXPECT_EQ(newest(after.records), newest(before.records)) << what;
  EXPECT_EQ(after.end, before.end) << what;
  std::map<Offset, CompactedRecord> original;
  for (const CompactedRecord& record : before.records) original[record.offset] = record;
  for (const CompactedRecord& record : after.records) {
    const auto found = original.find(record.offset);
    ASSERT_TRUE(found != original.end()) << what << ": offset " << record.offset.value() << " was never committed";
    ASSERT_EQ(found->second, record) << what;
  }
  EXPECT_LE(after.uncommitted.size(), before.uncommitted.size()) << what;
  EXPECT_EQ(after.producers.first_unstable_offset(after.end), std::nullopt) << what;
  for (const ProducerView& producer : before.producers.producers()) {
    const auto view = after.producers.find(producer.producer_id);
    ASSERT_TRUE(view.has_value()) << what;
    EXPECT_EQ(view->last_sequence, producer.last_sequence) << what;
    EXPECT_EQ(view->last_offset, producer.last_offset) << what;
  }
}

TEST(Compaction, changes_no_value_that_a_consumer_of_committed_records_sees) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SimDisk disk(seed);
    FakeLog log(disk);
    Prng prng(seed);
    write_some_of_everything(log, prng, 60);
    const auto before = FakeLog::read(disk);
    size_t records = before.records.size();
    for (int64_t now = 10'000; now < 10'800; now += static_cast<int64_t>(prng.below(150))) {
      ASSERT_TRUE(log.compact(at_ms(now), small_segments(), prng.chance(1, 3) ? 5 * 24 : limits::kCleanerMapSizeMax));
      if (prng.chance(1, 4)) log.set_compacted_end(Offset(0));
      const auto after = FakeLog::read(disk);
      expect_the_same_log(before, after, "seed " + std::to_string(seed));
      EXPECT_LE(after.records.size(), records);
      records = after.records.size();
      if (HasFailure()) return;
    }
    while (log.compacted_end() < log.end()) ASSERT_TRUE(log.compact(at_ms(20'000), small_segments()));
    EXPECT_TRUE(FakeLog::read(disk).uncommitted.empty()) << seed;
  }
}

// Removes what recovery removes after a broken pass, as far as it concerns batches (core/storage/log/load/partition_directory.cc).
void remove_leftovers(SimDisk& disk) {
  const auto entries = disk.list(FakeLog::kPartitionDirectory);
  ASSERT_TRUE(entries.ok());
  for (const DirectoryEntry& entry : *entries) {
    const auto name = parse_offset_file_name(entry.name);
    if (name.has_value() && name->state == kCleanedSuffix) {
      ASSERT_TRUE(disk.unlink(std::string(FakeLog::kPartitionDirectory) + "/" + entry.name).ok());
    }
  }
}

TEST(Compaction, loses_nothing_in_a_power_loss_at_any_point) {
  uint64_t power_losses = 0;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    for (uint64_t changes = 0;; ++changes) {
      SimDisk disk(seed * 1000 + changes);
      FakeLog log(disk);
      Prng prng(seed);
      write_some_of_everything(log, prng, 60);
      const auto before = FakeLog::read(disk);
      disk.cut_power_after(changes);
      const bool first = log.compact(at_ms(10'000), small_segments());
      const bool done =
          first && log.compact(at_ms(10'200), small_segments()) && log.compact(at_ms(10'400), small_segments());
      disk.crash();
      remove_leftovers(disk);
      expect_the_same_log(before, FakeLog::read(disk),
                          "seed " + std::to_string(seed) + ", power loss after " + std::to_string(changes));
      if (HasFailure()) return;
      if (done) break;
      ++power_losses;
    }
  }
  RecordProperty("power_losses", static_cast<int>(power_losses));
  EXPECT_GT(power_losses, 300U);
}

TEST(Compaction, leaves_the_log_as_it_was_when_an_operation_fails) {
  uint64_t failures = 0;
  for (const IoOperation operation : {IoOperation::create, IoOperation::open, IoOperation::read, IoOperation::write,
                                      IoOperation::sync, IoOperation::sync_directory}) {
    for (const IoError::Code code : {IoError::io, IoError::no_space}) {
      for (uint64_t nth = 1;; ++nth) {
        SimDisk disk(nth);
        FakeLog log(disk);
        Prng prng(3);
        write_some_of_everything(log, prng, 40);
        const auto before = FakeLog::read(disk);
        disk.faults().add({.operation = operation, .nth = nth, .code = code});
        CompactionPass pass(log.input(at_ms(10'000), small_segments()));
        CompactionPass::Progress progress = CompactionPass::Progress::more;
        while (progress == CompactionPass::Progress::more || progress == CompactionPass::Progress::group_done) {
          progress = pass.step();
          if (progress == CompactionPass::Progress::group_done)
            (void)pass.take_group();  // as if the log did not want it
        }
        disk.faults().clear();
        EXPECT_EQ(FakeLog::read(disk).batches, before.batches);
        if (progress == CompactionPass::Progress::finished) break;
        ++failures;
        ASSERT_TRUE(pass.error().has_value());
        EXPECT_EQ(*pass.error(), code);
      }
    }
  }
  EXPECT_GT(failures, 50U);
}

}  // namespace
}  // namespace ottla
