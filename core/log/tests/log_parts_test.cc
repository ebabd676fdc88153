// The parts of a Log, each by itself: the pending load, the deletion queue, the sync progress and the unsealed state.
#include <gtest/gtest.h>

#include "core/log/load/dormant_log.h"
#include "core/log/load/pending_load.h"
#include "core/log/segment/segment_deletion_queue.h"
#include "core/log/sync/pending_seal.h"
#include "core/log/sync/sync_progress.h"
#include "core/sim/sim_disk.h"

namespace ottla {
namespace {

using Offsets = std::vector<Offset>;

Instant at(int64_t seconds) { return Instant() + Duration::from_s(seconds); }

SyncItem up_to(Offset end) {
  SyncItem item;
  item.end = end;
  return item;
}

TEST(PendingLoad, waits_until_the_checkpoints_are_lowered) {
  PendingLoad load(Offset(50));
  load.plan({.truncate_to = Offset(30)}, Offset(20));
  EXPECT_TRUE(load.is_planned());
  EXPECT_TRUE(load.waits_for_checkpoints());
  EXPECT_EQ(load.bounded(Offset(40)), Offset(20)) << "the next checkpoint says less";
  EXPECT_EQ(load.bounded(Offset(10)), Offset(10));
  load.checkpointed(Offset(20));
  EXPECT_FALSE(load.waits_for_checkpoints());
}

TEST(PendingLoad, keeps_its_plan_until_a_job_has_succeeded) {
  PendingLoad load(Offset(0));
  load.plan({.restart_at = Offset(9)}, Offset(0));
  load.begun(JobId(7));
  EXPECT_FALSE(load.is_planned());
  EXPECT_FALSE(load.ended(JobId(8)));
  EXPECT_TRUE(load.is_running());
  EXPECT_TRUE(load.ended(JobId(7)));
  EXPECT_EQ(load.plan().restart_at, Offset(9)) << "the job may have failed";
  load.done();
  EXPECT_EQ(load.plan().restart_at, std::nullopt);
  EXPECT_EQ(load.bounded(Offset(40)), Offset(40));
}

TEST(PendingLoad, holds_the_recovery_point_down_after_it_was_given_up) {
  PendingLoad load(Offset(0));
  load.plan({.truncate_to = Offset(30)}, Offset(20));
  load.begun(JobId(7));
  load.abandon();
  EXPECT_TRUE(load.is_running()) << "and the job may truncate the files";
  EXPECT_EQ(load.bounded(Offset(40)), Offset(20));
}

TEST(SegmentDeletionQueue, are_unlinked_in_the_order_in_which_they_left) {
  SegmentDeletionQueue deletions;
  EXPECT_EQ(deletions.due(), Instant::never());
  deletions.add(Offset(10), at(5), nullptr);
  deletions.add(Offset(0), at(4), nullptr);
  deletions.add(Offset(20), at(9), nullptr);
  EXPECT_EQ(deletions.begin_unlinking(at(4), false).bases, Offsets()) << "the first to leave is not due";
  EXPECT_EQ(deletions.begin_unlinking(at(5), false).bases, (Offsets{Offset(10), Offset(0)}));
  EXPECT_EQ(deletions.begin_unlinking(at(5), true).bases.size(), 3U);
  deletions.unlinked({Offset(10), Offset(0)});
  EXPECT_EQ(deletions.count(), 1U);
  EXPECT_TRUE(deletions.any_between(Offset(10), Offset(30), {}));
  EXPECT_FALSE(deletions.any_between(Offset(10), Offset(30), {Offset(20)}));
  deletions.remove_from(Offset(20));
  EXPECT_EQ(deletions.count(), 0U);
}

TEST(SegmentDeletionQueue, give_an_unsynced_file_to_a_sync_even_while_a_seal_has_it) {
  sim::SimDisk disk(1);
  SegmentDeletionQueue deletions;
  deletions.add(Offset(0), at(0), disk.create("a").value());
  auto seal = deletions.begin_unlinking(at(0), false);
  ASSERT_EQ(seal.to_close.size(), 1U);
  std::vector<FilePtr> files;
  deletions.take_unsynced(files);
  EXPECT_EQ(files, seal.to_close);
  deletions.take_unsynced(files);
  EXPECT_EQ(files.size(), 1U) << "one sync is enough";
}

TEST(SegmentDeletionQueue, keep_an_unsynced_file_when_the_seal_fails) {
  sim::SimDisk disk(1);
  SegmentDeletionQueue deletions;
  deletions.add(Offset(0), at(0), disk.create("a").value());
  {
    auto seal = deletions.begin_unlinking(at(0), false);
    deletions.unlinking_failed();
  }
  std::vector<FilePtr> files;
  deletions.take_unsynced(files);
  EXPECT_EQ(files.size(), 1U);
}

TEST(SyncProgress, syncs_a_new_folder_in_the_first_round) {
  sim::SimDisk disk(1);
  FilePool files(disk, 4);
  SyncProgress sync(Offset(0));
  sync.on_directory_created(files, files.create("a").value(), true, 0);
  sync.names_changed();
  EXPECT_FALSE(sync.directory_is_durable());
  SyncItem item = up_to(Offset(3));
  item.directory = "t-0";
  sync.begin(files, true, item);
  EXPECT_TRUE(item.directory_is_new);
  EXPECT_EQ(item.files.size(), 1U);
  EXPECT_FALSE(sync.dirty());
  sync.bytes_changed(0);
  sync.ended();
  EXPECT_TRUE(sync.succeeded(item));
  EXPECT_EQ(sync.end(), Offset(3));
  EXPECT_TRUE(sync.directory_is_durable());
  EXPECT_TRUE(sync.dirty()) << "these bytes came during the round";
  SyncItem next = up_to(Offset(3));
  sync.begin(files, true, next);
  EXPECT_FALSE(next.directory_is_new);
  EXPECT_TRUE(next.files.empty());
}

TEST(SyncProgress, takes_the_disk_for_broken_after_several_failures_in_a_row) {
  SyncProgress sync(Offset(0));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(sync.record_failure());
  sync.succeeded(up_to(Offset(1)));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(sync.record_failure());
  EXPECT_TRUE(sync.record_failure());
}

TEST(Unsealed, notes_epochs_that_came_while_the_file_was_written) {
  LeaderEpochs epochs;
  PendingSeal unsealed;
  epochs.assign(LeaderEpoch(1), Offset(5));
  unsealed.epochs_changed(Offset(5));
  BytesBuffer written;
  epochs.encode(written);
  epochs.assign(LeaderEpoch(2), Offset(8));
  unsealed.epochs_changed(Offset(8));
  EXPECT_EQ(unsealed.epochs_from(), Offset(5));
  unsealed.epochs_written(epochs, written.view(), Offset(7));
  EXPECT_EQ(unsealed.epochs_from(), Offset(7));
  written.clear();
  epochs.encode(written);
  unsealed.epochs_written(epochs, written.view(), Offset(9));
  EXPECT_EQ(unsealed.epochs_from(), std::nullopt);
}

TEST(DormantLog, knows_its_ends_after_a_clean_shutdown_only) {
  CheckpointedLogState origin;
  EXPECT_FALSE(DormantLog::found(origin).synced().has_value());
  origin.synced = SyncedPosition{.base = Offset(7), .size = 20};
  const DormantLog killed = DormantLog::found(origin);
  EXPECT_FALSE(killed.is_exact());
  EXPECT_EQ(killed.synced()->size, 20);
  origin.exact = PartitionCheckpoint();
  origin.exact->total_size = 50;
  const DormantLog clean = DormantLog::found(origin);
  EXPECT_TRUE(clean.is_exact());
  EXPECT_EQ(clean.total_size, 50);
  EXPECT_FALSE(clean.synced().has_value());
}

}  // namespace
}  // namespace ottla
