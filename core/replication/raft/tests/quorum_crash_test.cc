// Interrupts a quorum of one at every point. Nothing that was committed may be lost, and no epoch may come twice.
#include <gtest/gtest.h>

#include "core/replication/raft/tests/quorum_scenario_testing.h"

namespace ottla {
namespace {

using raft_testing::QuorumWorld;

TEST(QuorumCrash, loses_nothing_when_nothing_fails) {
  QuorumWorld world(1, raft_testing::small_segments());
  raft_testing::run_scenario(world);
  EXPECT_EQ(world.check(), "");
  EXPECT_EQ(world.acknowledged.size(), raft_testing::kScenarioAppends);
  EXPECT_GT(world.quorum().log_start(), Offset(0));
  EXPECT_EQ(world.epochs.size(), 2U);
}

TEST(QuorumCrash, at_every_point_loses_nothing_that_was_committed) {
  size_t count = 0;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    ASSERT_EQ(raft_testing::interrupt_scenario_everywhere(seed, count), "") << "seed " << seed;
  }
  RecordProperty("cases", static_cast<int>(count));
  EXPECT_GT(count, 2'000U);
  std::printf("%zu crashes and kills\n", count);
}

TEST(QuorumCrash, at_random_points_loses_nothing_that_was_committed) {
  size_t acknowledged = 0;
  for (uint64_t seed = 1; seed <= 1'500; ++seed) ASSERT_EQ(raft_testing::run_random_faults(seed, 80, acknowledged), "");
  EXPECT_GT(acknowledged, 10'000U);
  std::printf("%zu values acknowledged\n", acknowledged);
}

// The older snapshot is needed only when the newest is corrupt, and no crash causes that.
TEST(QuorumCrash, keeps_the_log_that_the_older_snapshot_needs) {
  QuorumWorld world(1, raft_testing::small_segments());
  raft_testing::run_scenario(world);
  const auto newest = world.consumer().applied;
  world.restart();
  const auto entries = world.disk.list("__cluster_metadata-0");
  for (const DirectoryEntry& entry : *entries) {
    const auto id = parse_snapshot_file_name(entry.name);
    if (id.has_value() && id->end == newest) world.disk.flip_bit("__cluster_metadata-0/" + entry.name, 100, 1);
  }
  world.disk.drop_cache();
  ASSERT_TRUE(world.lead()) << "does not lead with its older snapshot";
  EXPECT_EQ(world.check(), "");
}

// Each kind of change on disk fails once, at every point. The quorum reports the failure or tries again. Once the disk
// works, so does the quorum.
TEST(QuorumCrash, survives_one_failure_of_the_disk_at_every_point) {
  size_t count = 0;
  for (const IoOperation operation : {IoOperation::write, IoOperation::sync, IoOperation::create, IoOperation::rename,
                                      IoOperation::unlink, IoOperation::sync_directory, IoOperation::make_directory}) {
    for (uint64_t nth = 1;; ++nth, ++count) {
      QuorumWorld world(nth, raft_testing::small_segments());
      world.disk.faults().add({.operation = operation, .nth = nth, .code = IoError::io});
      raft_testing::run_scenario(world);
      const bool hit = world.disk.faults().hit_count() > 0;
      world.disk.faults().clear();
      if (!world.running() || !world.quorum().failure().empty()) {
        operation == IoOperation::sync ? world.crash() : world.kill();  // see run_random_faults()
      }
      ASSERT_TRUE(world.lead()) << text(operation) << " " << nth << "\n" << world.lines.text();
      ASSERT_EQ(world.check(), "") << text(operation) << " " << nth << "\n" << world.lines.text();
      world.crash();
      ASSERT_EQ(raft_testing::check_after(world), "") << text(operation) << " " << nth << "\n" << world.lines.text();
      if (!hit) break;
    }
  }
  EXPECT_GT(count, 100U);
  std::printf("%zu failures\n", count);
}

}  // namespace
}  // namespace ottla
