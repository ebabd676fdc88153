// Simulation runs of partitions with three replicas. The full ones, with clients and a metadata quorum, are in
// core/sim/world.
#include <gtest/gtest.h>

#include <cstdio>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/replication/replica/tests/replication_testing.h"

namespace ottla::replica_testing {
namespace {

TEST(Replication, keeps_every_acknowledged_record) {
  ReplicationCounts counts;
  const uint64_t seeds = seed_count(100);
  for (uint64_t seed = first_seed(); seed < first_seed() + seeds && !HasFailure(); ++seed) {
    EXPECT_EQ(run_replication(seed, counts), "") << "seed " << seed;
  }
  std::printf(
      "%zu records acknowledged, %zu elections, %zu ISR changes, %zu power cuts, %zu disks lost, "
      "%zu changes of durability\n",
      counts.acknowledged, counts.elections, counts.isr_changes, counts.power_cuts, counts.disks_lost,
      counts.durability_changes);
  EXPECT_GT(counts.acknowledged, 100 * seeds);
  EXPECT_GT(counts.elections, seeds);
  EXPECT_GT(counts.isr_changes, seeds);
  EXPECT_GT(counts.power_cuts, seeds);
  EXPECT_GT(counts.disks_lost, seeds / 2);
  EXPECT_GT(counts.durability_changes, seeds);
}

TEST(Replication, fails_over_when_the_leaders_log_is_damaged) {
  ReplicationWorld world(1, {});
  world.run(Duration::from_s(1));
  ASSERT_EQ(world.first_partition().leader, BrokerId(1));
  world.damage_log(0);
  world.run(Duration::from_s(1));
  EXPECT_EQ(world.first_partition().leader, BrokerId(2));
  EXPECT_EQ(world.first_partition().isr().size(), 2U);
  EXPECT_EQ(world.violation(), "");

  // No other replica has all acknowledged records any more.
  world.kill(2);
  world.run(Duration::from_s(5));
  world.damage_log(1);
  world.run(Duration::from_s(1));
  EXPECT_EQ(world.first_partition().leader, BrokerId(2));
}

}  // namespace
}  // namespace ottla::replica_testing
