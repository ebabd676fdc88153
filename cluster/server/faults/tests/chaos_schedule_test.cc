#include "cluster/server/faults/chaos_schedule.h"

#include <algorithm>

#include <gtest/gtest.h>

namespace ottla::faults {
namespace {

TEST(ChaosSchedule, keeps_a_majority_of_the_nodes) {
  const auto stops_node = [](const ChaosStep& step) { return step.operation == "kill" || step.operation == "pause"; };
  for (size_t node_count = 1; node_count <= 5; ++node_count) {
    ChaosSchedule schedule(7, node_count);
    std::ptrdiff_t down_max = 0;
    for (int round = 0; round < 200; ++round)
      down_max = std::max(down_max, std::ranges::count_if(schedule.next().steps, stops_node));
    EXPECT_EQ(down_max, node_count < 3 ? 0 : 1) << "nodes are down at once, of " << node_count;
  }
}

}  // namespace
}  // namespace ottla::faults
