// Tables of the changes that a load makes on the disk. Their order makes a crash between any two of them harmless. See
// load_testing.h for the notation.
#include "core/log/load/load_changes.h"

#include <gtest/gtest.h>

#include "core/log/tests/load/load_testing.h"

namespace ottla::log_testing {
namespace {

// "unlink 40, sync folder": what was listed, less the two syncs that end every list.
std::string listed(const FileOperations& changes) {
  using Kind = FileOperation::Kind;
  std::string text;
  for (const FileOperation& change : changes) {
    const std::string at = std::to_string(change.at.value());
    if (!text.empty()) text += ", ";
    switch (change.kind) {
      case Kind::truncate_file: text += "truncate " + at + " to " + std::to_string(change.size / kBatchSize); break;
      case Kind::sync_file: text += "sync " + at; break;
      case Kind::begin_file: text += "begin " + at; break;
      case Kind::unlink_segment: text += "unlink " + at; break;
      case Kind::unlink_note: text += "unlink note " + at; break;
      case Kind::unlink_snapshot: text += "unlink snapshot " + at; break;
      case Kind::unlink_side_file: text += "unlink side file"; break;
      case Kind::write_side_file: text += "write side file"; break;
      case Kind::write_metadata: text += "write metadata"; break;
      case Kind::sync_partition_directory: text += "sync folder"; break;
      case Kind::sync_data_directory: text += "sync directory"; break;
    }
  }
  return text;
}

LoadState read_log(std::string_view segments) {
  LoadState read;
  read.log.topic_id = {.bytes = {1}};
  const std::vector<NotedSegment> all = noted(segments);
  for (const NotedSegment& segment : all) read.log.add({.content = content_of(segment)}, false);
  read.unsynced = {Offset(all.back().base)};  // the others were taken as they are recorded
  return read;
}

TEST(LoadChanges, of_a_truncation) {
  struct Row {
    std::string_view description;
    int64_t truncation;
    std::string_view left;  // what the reading found up to the truncation
    int64_t served;         // bytes of the last segment that readers may have slices of
    bool rewrite;
    std::string_view changes;
    std::string_view log;
  };
  const Row rows[] = {
      {"Nobody reads above the truncation, so the file is shortened.",  //
       45, "0..20 20..40 40..45", 500, false,                           //
       "unlink note 40, truncate 40 to 5, unlink snapshot 55, sync 40, sync folder, sync directory",
       "0..20 20..40 40..45"},
      {"Somebody may read on above the truncation. The bytes stay, and a new file begins where the old one ends.",  //
       45, "0..20 20..40 40..45", 600, false,                                                                       //
       "unlink note 40, begin 45, unlink snapshot 55, sync 40, sync folder, sync directory",
       "0..20 20..40 40..45 45..45"},
      {"The truncation is durable before the next segment is deleted: its base shows where this one ends.",  //
       30, "0..20 20..30", 0, false,                                                                         //
       "unlink note 20, truncate 20 to 10, sync 20, unlink 40, unlink snapshot 55, unlink snapshot 40, sync folder, "
       "sync directory",
       "0..20 20..30"},
      {"A new file that takes the place of the next segment.",  //
       40, "0..20 20..40", 3000, false,                         //
       "unlink note 20, begin 40, sync folder, unlink snapshot 55, sync 20, sync folder, sync directory",
       "0..20 20..40 40..40"},
      {"Nothing is left of a file that somebody reads. A new one takes its name.",  //
       0, "0..0", 100, false,                                                       //
       "unlink note 0, begin 0, sync folder, unlink 20, unlink 40, unlink snapshot 55, unlink snapshot 40, sync "
       "folder, "
       "sync directory",
       "0..0"},
      {"A sync failed: what was synced before stays, and the log continues in a new file.",  //
       45, "0..20 20..40 40..45", 0, true,                                                   //
       "unlink note 40, begin 45, unlink snapshot 55, write metadata, sync 40, sync folder, sync directory",
       "0..20 20..40 40..45 45..45"},
  };
  const std::vector<SegmentSummary> current = summaries_of("0..20 20..40 40..55");
  const PartitionFiles files = directory_of("0..20 20..40 40..55", {Offset(55), Offset(40)});
  for (const Row& row : rows) {
    SCOPED_TRACE(row.description);
    Marks marks;
    const LoadPlan plan = plan_truncation(current, LeaderEpochs(), Offset(row.truncation), files.snapshots);
    LoadState read = read_log(row.left);
    EXPECT_EQ(
        listed(changes_after_truncation(plan, files, {.served_end = row.served, .rewrite = row.rewrite}, marks, read)),
        row.changes);
    std::string log;
    for (const LoadedSegment& segment : read.log.segments) {
      if (!log.empty()) log += " ";
      log += std::to_string(segment.content.base().value()) + ".." + std::to_string(segment.content.end().value());
    }
    EXPECT_EQ(log, row.log);
    EXPECT_EQ(read.log.segments.size(), read.log.kept.size());
  }
}

// Compaction had put 0..40 in the place of two segments, and the second one's file waits to be unlinked.
TEST(LoadChanges, of_a_truncation_remove_originals_that_would_count_again) {
  const std::vector<SegmentSummary> current = summaries_of("0..40 40..55");
  const PartitionFiles files = directory_of("0..40 20..40 40..55");
  const LoadPlan plan = plan_truncation(current, LeaderEpochs(), Offset(10), {});
  LoadState read = read_log("0..10");
  Marks marks;
  EXPECT_EQ(listed(changes_after_truncation(plan, files, {}, marks, read)),
            "unlink 20, unlink note 0, truncate 0 to 10, sync 0, unlink 40, sync folder, sync directory");
}

TEST(LoadChanges, of_a_recovery) {
  struct Row {
    std::string_view description;
    std::string_view directory;
    std::string_view found;  // what the reading found
    int64_t log_start;
    std::string_view changes;
  };
  const Row rows[] = {
      {"All batches are valid. They may be in the page cache alone, and so may names.",  //
       "0..20 20..40 40..55", "0..20 20..40 40..55", 0,                                  //
       "unlink note 40, sync 40, sync folder, sync directory"},
      {"The tail is torn: the file is truncated where the last whole batch ends.",  //
       "0..20 20..40 40..55", "0..20 20..40 40..52", 0,                             //
       "truncate 40 to 12, unlink note 40, sync 40, sync folder, sync directory"},
      {"Batches are lost in the middle. What follows would leave a hole in the log, so it is deleted.",  //
       "0..20 20..40 40..55", "0..20 20..38", 0,                                                         //
       "truncate 20 to 18, sync 20, unlink 40, unlink note 20, sync folder, sync directory"},
      {"What lies below the log start is deleted once the checkpoint with that start is durable.",  //
       "0..20 20..40 40..55", "20..40 40..55", 30,                                                  //
       "sync directory, unlink 0, unlink note 40, sync 40, sync folder, sync directory"},
      {"Everything below the log start was deleted, and the batches never got as far.",  //
       "0..20 20..40 40..55", "20..40 40..45", 50,                                       //
       "sync directory, truncate 40 to 5, sync 40, unlink 0, unlink 20, unlink 40, unlink side file, begin 50, sync "
       "folder, "
       "sync directory"},
  };
  for (const Row& row : rows) {
    Marks marks;
    const PartitionFiles files = directory_of(row.directory);
    AuxiliaryFiles auxiliary;
    auxiliary.epochs.emplace();
    const CheckpointedOffsets known{
        .log_start = Offset(row.log_start), .trusted_end = Offset(20), .exact = std::nullopt, .synced = std::nullopt};
    const auto plan = plan_recovery("t-0", files, auxiliary, known, marks);
    ASSERT_TRUE(plan.ok());
    LoadState read = read_log(row.found);
    EXPECT_EQ(listed(changes_after_recovery(*plan, files, known.log_start, marks, read)), row.changes)
        << row.description;
  }
}

}  // namespace
}  // namespace ottla::log_testing
