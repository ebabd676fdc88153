// Passes of compaction that meet a truncation, the removal of a partition or a power loss.
#include <gtest/gtest.h>

#include "core/cleanup/tests/compacted_log_testing.h"

namespace ottla::log_testing {
namespace {

const TopicPartition kPartition{"t", PartitionIndex(0)};

TEST(CompactorTruncation, a_truncation_unlinks_waiting_originals_before_new_segments_take_their_names) {
  LogSettings settings = CompactedLog::settings();
  settings.file_delete_delay = Duration::from_s(90);
  CompactedLog one(1, settings);
  for (int i = 0; i < 12; ++i) {
    one.put({"k=" + std::to_string(i)});
    if (i % 3 == 2) {
      ASSERT_TRUE(one.log().roll().ok());
    }
  }
  one.world.run_until_idle();
  one.compact();
  ASSERT_GT(one.log().pending_deletion_count(), 0U);
  one.world.truncate(one.log(), Offset(5));
  one.world.run_until_idle();
  ASSERT_EQ(text(one.log().state()), "ready");
  // A follower fetches the same batches again, and its segments begin where the old ones did.
  for (const int64_t base : {3, 6}) {
    while (one.log().log_end() < Offset(base)) one.put({"k=again"});
    if (one.log().log_end() == Offset(base)) {
      ASSERT_TRUE(one.log().roll().ok());
    }
  }
  for (int i = 0; i < 3; ++i) one.put({"k=acknowledged " + std::to_string(i)});
  one.world.run_until_idle();
  const auto before = one.world.read(one.log()).values;
  for (int i = 0; i < 3; ++i) one.advance_one_minute();
  one.world.restart();
  EXPECT_EQ(one.world.read(one.ready()).values, before);
}

TEST(CompactorTruncation, a_partition_recreated_waits_for_the_pass_over_the_old_one) {
  uint64_t waited = 0;
  for (int steps = 1; steps < 60; ++steps) {
    SCOPED_TRACE(steps);
    CompactedLog one(static_cast<uint64_t>(steps));
    for (int i = 0; i < 200; ++i) one.put({"k" + std::to_string(i % 10) + "=" + std::to_string(i)});
    one.world.run_until_idle();
    if (!one.begin_pass(steps)) break;
    ASSERT_TRUE(one.world.directory().remove(kPartition).ok());
    const auto make = [&] {
      return one.world.directory().create(kPartition, LogWorld::topic_id("u"), one.world.settings());
    };
    auto made = make();
    if (!made.ok()) {
      EXPECT_EQ(made.error(), LogError::not_ready);
      ++waited;
      one.world.run_jobs();
      made = make();
    }
    ASSERT_TRUE(made.ok());
    for (int i = 0; i < 5; ++i) one.put({"x=" + std::to_string(i)});
    one.world.run_until_idle();
    one.world.crash();
    EXPECT_EQ(one.world.read(one.ready()).values.size(), 5U) << one.log().failure_reason();
  }
  EXPECT_GT(waited, 10U);
}

// Under `replicated` the high watermark runs ahead of the disk.
TEST(CompactorTruncation, unsynced_records_supersede_nothing) {
  LogSettings settings = CompactedLog::settings();
  settings.persisted = false;
  for (uint64_t seed = 1; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    CompactedLog one(seed, settings);
    one.put({"kept=1"});
    one.world.run_until_idle();
    for (int i = 0; i < 60; ++i)
      one.put({(i == 50 ? "kept=2" : "k" + std::to_string(i % 10) + "=" + std::to_string(i))});
    one.begin_pass(static_cast<int>(seed % 40));
    one.world.crash();
    const auto values = one.committed();
    ASSERT_EQ(text(one.log().state()), "ready") << one.log().failure_reason();
    EXPECT_TRUE(values.contains("kept"));
  }
}

TEST(CompactorTruncation, a_log_truncated_before_the_first_tick_after_a_restart_counts_as_not_compacted) {
  CompactedLog one;
  one.put({"victim=alive"});
  for (int i = 0; i < 150; ++i) one.put({"k" + std::to_string(i) + "=" + std::to_string(i)});
  one.world.run_until_idle();
  one.compact();
  const Offset compacted = one.compacted_end();
  ASSERT_GT(compacted, Offset(60));
  one.world.restart();
  one.ready();
  ASSERT_EQ(one.compacted_end(), compacted);
  one.world.truncate(one.log(), Offset(60));
  one.world.run_until_idle();
  ASSERT_EQ(one.log().log_end(), Offset(60));
  one.put({"victim=-"});
  while (one.log().log_end() < compacted + 100) one.put({"z" + std::to_string(one.log().log_end().value()) + "=1"});
  one.world.run_until_idle();
  one.compact();
  for (const auto& [offset, value] : one.world.read(one.log()).values) EXPECT_NE(value, "victim=alive") << offset;
}

}  // namespace
}  // namespace ottla::log_testing
