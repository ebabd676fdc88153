// A larger cluster takes more turns, and no longer ones.
#include <gtest/gtest.h>

#include "core/sim/world/tests/scale_testing.h"

namespace ottla::sim {
namespace {

TEST(Scale, the_longest_turn_of_a_controller_does_not_grow_with_the_cluster) {
  const auto run = [](size_t partition_count) {
    return run_scale({.partition_count = partition_count,
                      .broker_count = 40,
                      .partitions_per_request = 500,
                      .turn_work_max = 200,
                      .uses_processor_time = false});
  };
  const ScaleReport small = run(2'000);
  const ScaleReport large = run(20'000);
  ASSERT_EQ(small.error + large.error, "");
  ASSERT_EQ(large.phases.size(), 3U);
  for (size_t at = 0; at < large.phases.size(); ++at) {
    // A small cluster may not use up the budget.
    EXPECT_LE(large.phases[at].controller.work, 2 * std::max<int64_t>(small.phases[at].controller.work, 200))
        << large.phases[at].name;
  }
  EXPECT_LT(large.new_controller_time, Duration::from_s(3));
}

}  // namespace
}  // namespace ottla::sim
