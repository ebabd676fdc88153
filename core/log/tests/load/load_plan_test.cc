// Tables of plans. Each row has the files in a directory, what was recorded about them, and the plan that follows. See
// load_testing.h for the notation. A plan does one of three things with a segment: it trusts what was recorded,
// reads the file, or drops it.
#include "core/log/load/load_plan.h"

#include <gtest/gtest.h>

#include "core/log/tests/load/load_testing.h"

namespace ottla::log_testing {
namespace {

CheckpointedOffsets after_crash(int64_t recovery_point, int64_t log_start = 0) {
  return {.log_start = Offset(log_start),
          .trusted_end = Offset(recovery_point),
          .exact = std::nullopt,
          .synced = std::nullopt};
}

CheckpointedOffsets after_clean_shutdown(std::string_view active_segment) {
  const NotedSegment active = noted(active_segment).front();
  PartitionCheckpoint exact;
  exact.active_base = Offset(active.base);
  exact.log_end = exact.recovery_point = Offset(active.end);
  exact.active_size = (active.end - active.base) * kBatchSize;
  return {.log_start = Offset(0), .trusted_end = Offset(active.end), .exact = exact, .synced = std::nullopt};
}

CheckpointedOffsets after_unload(std::string_view active_segment) {
  CheckpointedOffsets known = after_clean_shutdown(active_segment);
  known.is_reload = true;
  return known;
}

struct PlanRow {
  std::string_view description;
  std::string_view directory;
  std::string_view side_file;  // the segments that it lists; "-": there is no side file
  CheckpointedOffsets known;
  std::string_view plan;
  std::vector<Offset> snapshots = {Offset(40), Offset(20)};
  std::vector<CompactedRange> compacted = {};
  bool epochs_are_valid = true;
  bool indexes_are_valid = true;  // of the active segment
};

std::string planned(const PlanRow& row, Marks& marks) {
  PartitionFiles files = directory_of(row.directory, row.snapshots);
  files.compacted = row.compacted;
  SideFileContent side_file;
  if (row.side_file != "-") side_file.segments = summaries_of(row.side_file);
  AuxiliaryFiles auxiliary;
  auxiliary.side_file = row.side_file == "-" ? nullptr : &side_file;
  if (row.epochs_are_valid) auxiliary.epochs.emplace();
  auxiliary.active_indexes_are_valid = row.indexes_are_valid;
  auto plan = plan_recovery("t-0", files, auxiliary, row.known, marks);
  if (!plan.ok()) return "damage: " + std::get<Damage>(plan.error()).what;
  if (!plan->segments.empty()) {
    plan->read_from(plan->snapshots.empty() ? plan->segments.front().base : plan->snapshots.front());
  }
  return text(*plan);
}

TEST(LoadPlan, of_a_recovery_after_a_clean_shutdown) {
  const PlanRow rows[] = {
      {"Everything is recorded, so nothing is read.",  //
       "0..20 20..40 40..55",
       "0..20 20..40 40..55",
       after_clean_shutdown("40..55"),
       "take 0, take 20, take 40; producers from 55",
       {Offset(55), Offset(40)}},
      {"Without the snapshot at the log's end, producers are replayed from the one before.",  //
       "0..20 20..40 40..55", "0..20 20..40 40..55", after_clean_shutdown("40..55"),
       "take 0, take 20, read 40; producers from 40"},
      {"The active segment keeps growing. Without its indexes it is read, which rebuilds them.",
       "0..20 20..40 40..55",
       "0..20 20..40 40..55",
       after_clean_shutdown("40..55"),
       "take 0, take 20, read 40; producers from 40",
       {Offset(55), Offset(40)},
       {},
       true,
       false},
      {"The side file could not be written at the shutdown, and knows less of the active segment.",  //
       "0..20 20..40 40..55",
       "0..20 20..40 40..50",
       after_clean_shutdown("40..55"),
       "take 0, take 20, read 40; producers from 40",
       {Offset(55), Offset(40)}},
      {"The active segment lost bytes that were synced.",  //
       "0..20 20..40 40..50", "0..20 20..40 40..55", after_clean_shutdown("40..55"),
       "damage: t-0/00000000000000000040.log is shorter than it was"},
      {"A file is longer than its segment. After a shutdown somebody may have written to it, so it is read.",
       "0..20+5 20..40 40..55",
       "0..20 20..40 40..55",
       after_clean_shutdown("40..55"),
       "read 0, read 20, read 40; producers from 0",
       {Offset(55)}},
      {"The checkpoint is older than the log: the active segment is read to its end.",  //
       "0..20 20..40 40..55", "0..20 20..40 40..55", after_clean_shutdown("40..50"),
       "take 0, take 20, read 40; producers from 40"},
      {"After an unload no other process has written: a truncation left those bytes for a reader.",  //
       "0..20+5 20..40 40..55",
       "0..20 20..40 40..55",
       after_unload("40..55"),
       "take 0, take 20, take 40; producers from 55",
       {Offset(55)}},
  };
  for (const PlanRow& row : rows) {
    Marks marks;
    EXPECT_EQ(planned(row, marks), row.plan) << row.description;
  }
}

TEST(LoadPlan, of_a_recovery_after_a_crash) {
  const PlanRow rows[] = {
      {"Closed segments are recorded. The active one is read to find its end.",  //
       "0..20 20..40 40..55", "0..20 20..40", after_crash(50), "take 0, take 20, read 40; producers from 40"},
      {"The side file is older than a segment: that one is read too, and so is all that follows.",  //
       "0..20 20..40 40..55", "0..20", after_crash(50), "take 0, read 20, read 40; producers from 20"},
      {"Without the side file everything is read.",  //
       "0..20 20..40 40..55", "-", after_crash(50), "read 0, read 20, read 40; producers from 0"},
      {"Without the leader epochs everything is read, for the batches have them.",  //
       "0..20 20..40 40..55",
       "0..20 20..40",
       after_crash(50),
       "read 0, read 20, read 40; producers from 0",
       {Offset(40)},
       {},
       false},
      {"Above the recovery point nothing is trusted but batches: neither a summary nor a snapshot.",
       "0..20 20..40 40..55", "0..20 20..40", after_crash(30), "take 0, read 20, read 40; producers from 20"},
      {"A crash took the tail of a closed segment. The reading finds where the log ends.",  //
       "0..20 20..35 40..55", "0..20 20..35", after_crash(35), "take 0, read 20, read 40; producers from 20"},
      {"Offsets 35 to 39 were compacted away, which is no damage: the segment is as it is recorded.",
       "0..20 20..35 40..55", "0..20 20..35", after_crash(45), "take 0, take 20, read 40; producers from 40"},
  };
  for (const PlanRow& row : rows) {
    Marks marks;
    EXPECT_EQ(planned(row, marks), row.plan) << row.description;
  }
}

TEST(LoadPlan, where_segments_are_missing_or_too_many) {
  const PlanRow rows[] = {
      {"The crash came before the first segment of a new partition was durable.",  //
       "",
       "-",
       after_crash(0),
       "start empty",
       {}},
      {"Everything is gone, and there was something.",  //
       "",
       "-",
       after_crash(50),
       "damage: t-0 has no segments, and had batches up to 50",
       {}},
      {"A segment is gone that the side file lists.",  //
       "0..20 40..55", "0..20 20..40", after_crash(50), "damage: t-0/00000000000000000020.log is missing"},
      {"It lies below the log start: retention took it.",  //
       "40..55", "0..20 20..40", after_crash(50, 40), "read 40; producers from 40"},
      {"Retention was about to unlink what lies below the log start.",  //
       "0..20 20..40 40..55", "20..40", after_crash(50, 25), "drop 0; take 20, read 40; producers from 40"},
      {"Its originals are gone because compaction put one file in their place. What is recorded is of the "
       "originals.",
       "0..40* 40..55",
       "0..20 20..40",
       after_crash(50),
       "read 0, read 40; producers from 0",
       {Offset(40)},
       {{Offset(0), Offset(40)}}},
      {"A closed segment lost bytes that were synced.",  //
       "0..15 20..40 40..55", "0..20 20..40", after_crash(50),
       "damage: t-0/00000000000000000000.log is shorter than it was"},
  };
  for (const PlanRow& row : rows) {
    Marks marks;
    EXPECT_EQ(planned(row, marks), row.plan) << row.description;
  }
}

TEST(LoadPlan, trusts_epoch_entries_below_the_recovery_point_only) {
  AuxiliaryFiles auxiliary;
  auxiliary.epochs.emplace();
  auxiliary.epochs->assign(LeaderEpoch(1), Offset(0));
  auxiliary.epochs->assign(LeaderEpoch(3), Offset(10));
  Marks marks;
  const auto plan = plan_recovery("t-0", directory_of("0..20"), auxiliary, after_crash(8), marks);
  ASSERT_TRUE(plan.ok());
  EXPECT_EQ(plan->epochs.latest(), LeaderEpoch(1));
  EXPECT_EQ(plan->epochs_unsaved_from, Offset(8));
  EXPECT_EQ(marks.count(Mark::epoch_entry_ahead_of_log), 1U);
}

TEST(LoadPlan, of_a_truncation) {
  struct Truncation {
    std::string_view description;
    int64_t at;
    std::string_view plan;
  };
  const Truncation truncations[] = {
      {"The last segment is read up to the truncation.", 45, "take 0, take 20, read 40; producers from 40"},
      {"Later segments go whole.", 30, "drop 40; take 0, read 20; producers from 20"},
      {"The truncation lies between two segments: the earlier one continues.", 20,
       "drop 20, drop 40; read 0; producers from 0"},
      {"Nothing is left. The first segment stays, empty.", 0, "drop 20, drop 40; read 0; producers from 0"},
  };
  const std::vector<SegmentSummary> current = summaries_of("0..20 20..40 40..55");
  for (const Truncation& truncation : truncations) {
    LoadPlan plan =
        plan_truncation(current, LeaderEpochs(), Offset(truncation.at), {Offset(55), Offset(40), Offset(20)});
    plan.read_from(plan.snapshots.empty() ? plan.segments.front().base : plan.snapshots.front());
    EXPECT_EQ(text(plan), truncation.plan) << truncation.description;
  }
}

}  // namespace
}  // namespace ottla::log_testing
