// The replacement note of compaction: its bytes, and how recovery and a truncation use it.
#include "core/log/files/replacement_note.h"

#include <gtest/gtest.h>

#include "core/cleanup/compactor.h"
#include "core/log/files/segment_files.h"
#include "core/log/tests/files/log_files_testing.h"
#include "core/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

std::string written(const ReplacementNote& note) {
  return written_by([&](BytesBuffer& out) { encode_replacement_note(note, out); });
}

using NotedFile = ReplacementNote::File;

ChunkChecksums one_chunk() { return ChunkChecksums::of({{100, 0xdeadbeef}}); }

TEST(ReplacementNote, has_these_bytes) {
  const ReplacementNote note{.files = {NotedFile::of(one_chunk(), 100, Offset(42))}};
  const std::string bytes = written(note);
  EXPECT_EQ(hex_encode(BytesView::of(bytes)),
            "6f74726d"
            "ef726cf0"
            "0001"
            "00000001"
            "000000000000002a"
            "0000000000000064"
            "f92fef8a");
  EXPECT_EQ(*decode_replacement_note(BytesView::of(bytes)), note);
  EXPECT_NE(bytes.size() % 8, 0U) << "Kafka is to mistake it for a damaged index";
}

TEST(ReplacementNote, is_rejected_when_truncated_or_flipped_anywhere) {
  const std::string bytes = written({.files = {NotedFile::of(one_chunk(), 100, Offset(42)), {Offset(7), 5, 3}}});
  expect_truncations_rejected(bytes, decode_replacement_note);
  expect_flips_rejected(bytes, decode_replacement_note);
}

TEST(ReplacementNote, recognizes_its_file_by_size_and_checksums) {
  SegmentSummary summary;
  summary.size = 100;
  summary.chunks = one_chunk().all();
  const SegmentContent content(summary);
  EXPECT_TRUE(NotedFile::of(one_chunk(), 100, Offset(42)).is(content));
  EXPECT_FALSE(NotedFile::of(ChunkChecksums::of({{100, 0xdeadbeee}}), 100, Offset(42)).is(content));
  EXPECT_FALSE(NotedFile::of(one_chunk(), 101, Offset(42)).is(content));
}

// If recovery found compaction's batches beside their originals, and no note, it would mistake them for damage.
TEST(ReplacementNote, is_unlinked_after_its_segment_despite_a_power_loss_at_any_point) {
  const std::string log = "t-0/" + offset_file_name(Offset(5), kLogSuffix);
  const std::string note = "t-0/" + offset_file_name(Offset(5), kReplacementNoteSuffix);
  int interrupted = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    sim::SimDisk disk(seed);
    ASSERT_TRUE(disk.make_directory("t-0").ok());
    for (const std::string& path : {log, note}) ASSERT_TRUE((*disk.create(path))->sync().ok());
    ASSERT_TRUE(disk.sync_directory("t-0").ok());
    ASSERT_TRUE(disk.sync_directory("").ok());
    disk.cut_power_after(seed % 9);
    if (!unlink_segment(disk, "t-0", Offset(5)).ok()) ++interrupted;
    disk.crash();
    EXPECT_TRUE(disk.status(note).ok() || !disk.status(log).ok()) << "seed " << seed;
  }
  EXPECT_TRUE(interrupted > 0 && interrupted < 300) << interrupted;
}

// A log of one key whose closed segments were merged into one, the originals' files still there.
class MergedLog {
 public:
  MergedLog() : world(1, settings()), entropy_(1) {
    world.create();
    world.run_until_idle();
    compactor_ = std::make_unique<Compactor>(world.directory(), world.jobs, entropy_, Compactor::Options{});
    world.external_job_handler = [this](JobId id, Job& job) { return compactor_->completed(id, job, world.now); };
    for (int i = 0; i < 12; ++i) {
      put(i);
      if (i % 3 == 2) (void)log().roll().ok();
    }
    world.run_until_idle();
    const size_t before = log().segment_count();
    const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, log().log_end()};
    compactor_->tick({&candidate, 1}, world.wall, world.now);
    world.run_until_idle();
    EXPECT_LT(log().segment_count(), before);
    EXPECT_GT(log().pending_deletion_count(), 0U);
  }

  static LogSettings settings() {
    LogSettings settings;
    settings.compacts = true;
    settings.deletes = false;
    settings.segment_size_max = 2'000;
    settings.min_cleanable_dirty_ratio = 0.0;
    settings.file_delete_delay = Duration::from_s(3600);
    return settings;
  }

  Log& log() { return world.ready(); }
  void put(int value) {
    BatchBuilder builder;
    BytesBuffer out;
    builder.start({}, out);
    builder.append({.timestamp = world.wall, .key = BytesView::of("k"), .value = BytesView::of(std::to_string(value))});
    builder.finish();
    const auto appended =
        log().append_as_leader({.batch = out.freeze(), .max_timestamp = world.wall, .now = world.wall});
    ASSERT_TRUE(appended.ok());
  }
  void crash() {
    world.external_job_handler = nullptr;
    compactor_.reset();
    world.crash();
  }

  LogWorld world;

 private:
  sim::SeededEntropy entropy_;
  std::unique_ptr<Compactor> compactor_;
};

using Values = std::map<int64_t, std::string>;

TEST(ReplacementNote, keeps_originals_from_counting_again) {
  MergedLog merged;
  const Values before = merged.world.read(merged.log()).values;
  merged.crash();
  EXPECT_EQ(merged.world.read(merged.log()).values, before);
  EXPECT_GT(merged.world.marks.count(Mark::original_left_behind), 0U);
}

TEST(ReplacementNote, is_removed_by_a_truncation_together_with_the_originals) {
  MergedLog merged;
  const Offset end(3);
  merged.world.truncate(merged.log(), end);
  merged.world.run_until_idle();
  merged.put(100);
  merged.world.run_until_idle();
  const Values before = merged.world.read(merged.log()).values;
  const Offset log_end = merged.log().log_end();
  merged.crash();
  EXPECT_EQ(merged.log().log_end(), log_end);
  EXPECT_EQ(merged.world.read(merged.log()).values, before);
}

}  // namespace
}  // namespace ottla::log_testing
