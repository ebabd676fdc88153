// Passes of compaction that meet a truncation, the removal of a partition or a power loss.
#include <gtest/gtest.h>

#include "core/storage/cleanup/tests/compacted_log_testing.h"

namespace ottla::log_testing {
namespace {

const TopicPartition kPartition{"t", PartitionIndex(0)};

TEST(CompactorTruncation, new_segments_can_take_the_names_of_originals_after_a_truncation) {
  LogSettings settings = CompactedLog::settings();
  settings.file_delete_delay = Duration::from_s(90);
  CompactedLog compacted(1, settings);
  for (int i = 0; i < 12; ++i) {
    compacted.put({"k=" + std::to_string(i)});
    if (i % 3 == 2) {
      ASSERT_TRUE(compacted.log().appender.roll().ok());
    }
  }
  compacted.world.run_until_idle();
  compacted.compact();
  ASSERT_LT(compacted.log().segments.count(), 5U);
  compacted.world.truncate(compacted.log(), Offset(5));
  compacted.world.run_until_idle();
  ASSERT_EQ(text(compacted.log().state()), "ready");
  // A follower fetches the same batches again, and its segments begin where the old ones did.
  for (const int64_t base : {3, 6}) {
    while (compacted.log().log_end() < Offset(base)) compacted.put({"k=again"});
    if (compacted.log().log_end() == Offset(base)) {
      ASSERT_TRUE(compacted.log().appender.roll().ok());
    }
  }
  for (int i = 0; i < 3; ++i) compacted.put({"k=acknowledged " + std::to_string(i)});
  compacted.world.run_until_idle();
  const auto before = compacted.world.read(compacted.log()).values;
  for (int i = 0; i < 3; ++i) compacted.advance_one_minute();
  compacted.world.restart();
  EXPECT_EQ(compacted.world.read(compacted.ready()).values, before);
}

TEST(CompactorTruncation, a_copy_of_a_compacted_log_knows_where_each_leader_epoch_ends) {
  CompactedLog compacted;
  LogWorld& world = compacted.world;
  for (const int32_t epoch : {1, 3, 4, 7}) {
    world.epoch = LeaderEpoch(epoch);
    ASSERT_TRUE(compacted.log().segments.begin_epoch(world.epoch).ok());
    for (int i = 0; i < 5; ++i) compacted.put({"k=" + std::to_string(i)});
    ASSERT_TRUE(compacted.log().appender.roll().ok());
    compacted.merge_up_to(100'000);
    world.run_until_idle();
    compacted.compact();
  }
  ASSERT_EQ(world.read(compacted.log()).values.size(), 1U);
  Log& copy = world.create("copy");
  compacted.for_each_batch(compacted.log(), [&](const BatchView& batch) {
    EXPECT_TRUE(copy.appender.append_as_follower(Bytes::copy_of(batch.bytes()), world.wall).ok());
  });
  for (int32_t epoch = 0; epoch <= 7; ++epoch)
    EXPECT_EQ(copy.segments.epoch_end(LeaderEpoch(epoch)), compacted.log().segments.epoch_end(LeaderEpoch(epoch)))
        << "epoch " << epoch;
}

TEST(CompactorTruncation, a_partition_recreated_waits_for_the_pass_over_the_old_one) {
  uint64_t waited = 0;
  for (int steps = 1; steps < 60; ++steps) {
    SCOPED_TRACE(steps);
    CompactedLog compacted(static_cast<uint64_t>(steps));
    for (int i = 0; i < 200; ++i) compacted.put({"k" + std::to_string(i % 10) + "=" + std::to_string(i)});
    compacted.world.run_until_idle();
    if (!compacted.begin_pass(steps)) break;
    ASSERT_TRUE(compacted.world.directory().remove(kPartition).ok());
    const auto make = [&] {
      return compacted.world.directory().create(kPartition, LogWorld::topic_id("u"), compacted.world.settings());
    };
    auto made = make();
    if (!made.ok()) {
      EXPECT_EQ(made.error(), LogError::not_ready);
      ++waited;
      compacted.world.run_until_idle();
      made = make();
    }
    ASSERT_TRUE(made.ok());
    for (int i = 0; i < 5; ++i) compacted.put({"x=" + std::to_string(i)});
    compacted.world.run_until_idle();
    compacted.world.crash();
    EXPECT_EQ(compacted.world.read(compacted.ready()).values.size(), 5U) << compacted.log().failure_reason();
  }
  EXPECT_GT(waited, 10U);
}

// Under `replicated` the high watermark runs ahead of the disk.
TEST(CompactorTruncation, unsynced_records_supersede_nothing) {
  LogSettings settings = CompactedLog::settings();
  settings.persisted = false;
  for (uint64_t seed = 1; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    CompactedLog compacted(seed, settings);
    compacted.put({"kept=1"});
    compacted.world.run_until_idle();
    for (int i = 0; i < 60; ++i)
      compacted.put({(i == 50 ? "kept=2" : "k" + std::to_string(i % 10) + "=" + std::to_string(i))});
    compacted.begin_pass(static_cast<int>(seed % 40));
    compacted.world.crash();
    const auto values = compacted.committed();
    ASSERT_EQ(text(compacted.log().state()), "ready") << compacted.log().failure_reason();
    EXPECT_TRUE(values.contains("kept"));
  }
}

TEST(CompactorTruncation, a_log_truncated_before_the_first_tick_after_a_restart_counts_as_not_compacted) {
  CompactedLog fixture;
  fixture.put({"victim=alive"});
  for (int i = 0; i < 150; ++i) fixture.put({"k" + std::to_string(i) + "=" + std::to_string(i)});
  fixture.world.run_until_idle();
  fixture.compact();
  const Offset compacted = fixture.compacted_end();
  ASSERT_GT(compacted, Offset(60));
  fixture.world.restart();
  fixture.ready();
  ASSERT_EQ(fixture.compacted_end(), compacted);
  fixture.world.truncate(fixture.log(), Offset(60));
  fixture.world.run_until_idle();
  ASSERT_EQ(fixture.log().log_end(), Offset(60));
  fixture.put({"victim=-"});
  while (fixture.log().log_end() < compacted + 100)
    fixture.put({"z" + std::to_string(fixture.log().log_end().value()) + "=1"});
  fixture.world.run_until_idle();
  fixture.compact();
  for (const auto& [offset, value] : fixture.world.read(fixture.log()).values)
    EXPECT_NE(value, "victim=alive") << offset;
}

}  // namespace
}  // namespace ottla::log_testing
