// The parts of a Log, each by itself: the deletion queue and the pending seal.
#include <gtest/gtest.h>

#include "core/storage/log/segment/segment_deletion_queue.h"
#include "core/storage/log/sync/pending_seal.h"

namespace ottla {
namespace {

using Offsets = std::vector<Offset>;

Instant at(int64_t seconds) { return Instant() + Duration::from_s(seconds); }

TEST(SegmentDeletionQueue, segments_are_unlinked_in_the_order_in_which_they_left) {
  SegmentDeletionQueue deletions;
  EXPECT_EQ(deletions.due(), Instant::never());
  deletions.add(Offset(0), at(5), 1);
  deletions.add(Offset(10), at(4), 1);
  deletions.add(Offset(20), at(9), 1);
  EXPECT_TRUE(deletions.confirm(1));
  EXPECT_EQ(deletions.due_at(at(4)), Offsets()) << "the first to leave is not due";
  EXPECT_EQ(deletions.due_at(at(5)), (Offsets{Offset(0), Offset(10)}));
  EXPECT_EQ(deletions.due_at(Instant::never()).size(), 3U);
  deletions.unlinked(2);
  EXPECT_EQ(deletions.count(), 1U);
  EXPECT_EQ(deletions.due(), at(9));
}

TEST(SegmentDeletionQueue, a_segment_is_not_due_before_its_release_is_durable) {
  SegmentDeletionQueue deletions;
  deletions.add(Offset(0), at(1), 7);
  deletions.add(Offset(10), at(1), 8);
  EXPECT_FALSE(deletions.confirm(6));
  EXPECT_EQ(deletions.due(), Instant::never());
  EXPECT_EQ(deletions.due_at(Instant::never()), Offsets());
  EXPECT_TRUE(deletions.confirm(7));
  EXPECT_FALSE(deletions.confirm(7));
  EXPECT_EQ(deletions.due_at(Instant::never()), Offsets{Offset(0)});
  deletions.unlinked(1);
  EXPECT_EQ(deletions.due(), Instant::never());
  EXPECT_TRUE(deletions.confirm(8));
  EXPECT_EQ(deletions.due_at(at(1)), Offsets{Offset(10)});
}

TEST(PendingSeal, stays_dirty_for_a_snapshot_that_was_taken_while_another_was_written) {
  const ProducerState producers(10);
  PendingSeal pending;
  EXPECT_FALSE(pending.is_dirty());
  pending.take_snapshot(producers, Offset(5));
  pending.take_snapshot(producers, Offset(8));
  pending.snapshot_written(Offset(5));
  EXPECT_TRUE(pending.is_dirty());
  pending.snapshot_written(Offset(8));
  EXPECT_FALSE(pending.is_dirty());
}

}  // namespace
}  // namespace ottla
