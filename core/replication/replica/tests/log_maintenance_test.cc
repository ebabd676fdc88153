// Background work on logs: retention and compaction.
#include "core/replication/replica/log_maintenance.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "core/replication/replica/tests/replica_testing.h"

namespace ottla {
namespace {

using replica_testing::ReplicaWorld;
using replica_testing::Values;

TEST(LogMaintenance, deletes_old_segments_of_used_and_unused_logs) {
  for (const bool in_use : {true, false}) {
    ReplicaWorld world(20);
    world.create_topic("t", 1, {{"segment.bytes", "1048576"}, {"retention.ms", "3600000"}, {"segment.ms", "1000"}});
    for (int i = 0; i < 4; ++i) {
      ASSERT_TRUE(world.append("t", 0, {"v" + std::to_string(i)}).ok());
      world.wall = world.wall + Duration::from_s(10);
    }
    world.settle();
    if (!in_use) world.restart();
    for (int i = 0; i < 8; ++i) {
      world.pass(Duration::from_s(1000));
      world.settle();
    }
    for (int i = 0; i < 10; ++i) {
      world.pass(Duration::from_ms(100));
      world.settle();
    }
    EXPECT_EQ(world.ready("t").log_start(), Offset(4)) << in_use;
    EXPECT_EQ(world.ready("t").log_end(), Offset(4));
    world.crash();
    EXPECT_EQ(world.ready("t").log_start(), Offset(4)) << "after a crash";
    EXPECT_EQ(world.values("t"), Values());
    const auto next = world.append("t", 0, {"next"});
    ASSERT_TRUE(next.ok());
    EXPECT_EQ(next->first_offset, Offset(4));
  }
}

TEST(LogMaintenance, deletes_segments_of_a_log_that_is_too_large_and_their_files_later) {
  ReplicaWorld world(21, {.node = {{"log.segment.delete.delay.ms", "60000"}}});
  world.create_topic("t", 1, {{"segment.bytes", "1048576"}, {"retention.bytes", "3000000"}});
  for (int i = 0; i < 8; ++i) {
    ASSERT_TRUE(world.append("t", 0, {std::string(900'000, 'x')}).ok());
    world.settle();
  }
  const auto files = [&] {
    size_t count = 0;
    const auto entries = world.disk().list("t-0");
    for (const DirectoryEntry& entry : *entries) count += entry.name.ends_with(".log") ? 1 : 0;
    return count;
  };
  EXPECT_EQ(files(), 8U);
  world.pass(Duration::from_s(31));
  world.settle();
  EXPECT_EQ(world.ready("t").log_start(), Offset(4));
  EXPECT_EQ(files(), 8U);
  for (int i = 0; i < 3; ++i) {
    world.pass(Duration::from_s(61));
    world.settle();
  }
  EXPECT_EQ(files(), 4U);
  EXPECT_EQ(world.values("t").size(), 4U);
}

TEST(LogMaintenance, leaves_empty_unused_partitions_alone) {
  ReplicaWorld world(22);
  world.create_topic("t", 50);
  world.restart();
  for (int i = 0; i < 10; ++i) {
    world.pass(Duration::from_s(100));
    world.settle();
  }
  EXPECT_EQ(world.replicas().table().all().size(), 0U);
}

TEST(LogMaintenance, compacts_and_remembers_how_far) {
  ReplicaWorld world(23);
  world.create_topic("t", 1, {{"cleanup.policy", "compact"}, {"segment.bytes", "1048576"}, {"segment.ms", "1000"}});
  for (int i = 0; i < 30; ++i) {
    ASSERT_TRUE(world.append("t", 0, {"k" + std::to_string(i % 3) + "=" + std::to_string(i)}).ok());
    world.wall = world.wall + Duration::from_s(2);
    world.settle();
  }
  const auto keys = [&] {
    const Values values = world.values("t");
    return std::count_if(values.begin(), values.end(),
                         [](const auto& entry) { return entry.second.starts_with("k0="); });
  };
  EXPECT_EQ(keys(), 10);
  for (int i = 0; i < 4; ++i) {
    world.pass(Duration::from_s(31));
    world.settle();
  }
  EXPECT_LE(keys(), 2);  // the active segment is not compacted
  const Values before = world.values("t");
  EXPECT_EQ(before.rbegin()->second, "k2=29");
  world.restart();
  EXPECT_EQ(world.values("t"), before);
  world.crash();
  EXPECT_EQ(world.values("t"), before);
  EXPECT_EQ(world.ready("t").log().compaction.compacted_end(), Offset(29));
}

const replica_testing::Configs kCompacted = {{"cleanup.policy", "compact"}, {"segment.ms", "1000"}};

// Gives the partition so many more segments, each with a record of the same key.
void add_segments(ReplicaWorld& world, int32_t partition, int count) {
  for (int i = 0; i < count; ++i) {
    world.wall = world.wall + Duration::from_s(2);
    ASSERT_TRUE(world.append("t", partition, {"k=" + std::to_string(i)}).ok());
    world.settle();
  }
}

// Runs the turns that the replicas ask for. The disk takes no time.
void run_for(ReplicaWorld& world, Duration time) {
  for (const Instant end = world.now + time; world.now < end; world.settle())
    world.pass(std::clamp(world.replicas().next_deadline(), world.now, end) - world.now);
}

void sync_segments(ReplicaWorld& world) {
  world.directory().sync_files();
  world.settle();
}

TEST(LogMaintenance, compacts_one_log_after_the_other_without_a_pause_and_none_again_after_a_kill) {
  ReplicaWorld world(25);
  world.create_topic("t", 100, kCompacted);
  for (int32_t partition = 0; partition < 100; ++partition) add_segments(world, partition, 4);
  sync_segments(world);
  run_for(world, Duration::from_s(16));
  EXPECT_EQ(world.replicas().maintenance().compaction_stats().passes_count, 100U);
  EXPECT_EQ(world.replicas().maintenance().compaction_stats().backlog.log_count, 0U);
  for (int32_t partition = 0; partition < 100; ++partition) EXPECT_EQ(world.values("t", partition).size(), 2U);
  world.kill();
  run_for(world, Duration::from_s(60));
  EXPECT_EQ(world.replicas().maintenance().compaction_stats().passes_count, 0U);
}

TEST(LogMaintenance, loads_and_compacts_dormant_logs_as_fast_as_the_disk_allows) {
  ReplicaWorld world(26);
  world.create_topic("t", 200, kCompacted);
  for (int32_t partition = 0; partition < 200; ++partition) add_segments(world, partition, 3);
  world.restart();
  run_for(world, Duration::from_s(31));  // log.initial.task.delay.ms is 30 s
  EXPECT_EQ(world.replicas().maintenance().compaction_stats().passes_count, 200U);
}

TEST(LogMaintenance, compacts_the_dirtiest_log_first_and_reports_the_backlog) {
  ReplicaWorld world(27, {.node = {{"log.cleaner.io.max.bytes.per.second", "100"}}});
  world.create_topic("t", 3, kCompacted);
  add_segments(world, 0, 4);
  add_segments(world, 1, 12);
  add_segments(world, 2, 8);
  sync_segments(world);
  run_for(world, Duration::from_s(20));
  const CompactionBacklog backlog = world.replicas().maintenance().compaction_stats().backlog;
  EXPECT_EQ(backlog.log_count, 3U);
  EXPECT_EQ(backlog.dirty_size, 21 * world.ready("t").log().segments[0].size() + 1);  // one value has two digits
  EXPECT_EQ(world.now - backlog.oldest_since, Duration::from_s(5));
  std::vector<int32_t> order;
  for (int second = 0; second < 100; ++second) {
    run_for(world, Duration::from_s(1));
    for (const int32_t partition : {0, 1, 2}) {
      if (world.ready("t", partition).log().compaction.compacted_end() > Offset(0) &&
          std::ranges::count(order, partition) == 0)
        order.push_back(partition);
    }
  }
  EXPECT_EQ(order, (std::vector<int32_t>{1, 2, 0}));
  EXPECT_EQ(world.replicas().maintenance().compaction_stats().backlog.log_count, 0U);
}

TEST(LogMaintenance, loses_nothing_when_the_broker_stops_during_a_compaction) {
  for (int steps = 0; steps < 25; ++steps) {
    ReplicaWorld world(24 + static_cast<uint64_t>(steps));
    world.create_topic("t", 1, {{"cleanup.policy", "compact"}, {"segment.bytes", "1048576"}, {"segment.ms", "1000"}});
    for (int i = 0; i < 12; ++i) {
      ASSERT_TRUE(world.append("t", 0, {"k" + std::to_string(i % 3) + "=" + std::to_string(i)}).ok());
      world.wall = world.wall + Duration::from_s(2);
      world.settle();
    }
    world.pass(Duration::from_s(31));
    for (int i = 0; i < steps; ++i) world.step();
    world.replicas().stop();
    world.restart();
    const Values values = world.values("t");
    EXPECT_FALSE(world.read_error.has_value());
    EXPECT_EQ(values.count(9) + values.count(10) + values.count(11), 3U) << steps;
    EXPECT_EQ(world.ready("t").state(), ReplicaState::leading) << world.ready("t").failure_reason();
  }
}

}  // namespace
}  // namespace ottla
