#include "core/replication/replica/tests/replica_history_testing.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

TEST(ReplicaHistory, keeps_every_invariant_in_random_histories) {
  replica_testing::HistoryCounts counts;
  for (uint64_t seed = 1; seed <= 1'000; ++seed) {
    ASSERT_EQ(replica_testing::run_random_history(seed, 120, counts), "");
  }
  std::printf("%lu values appended, %lu crashes, %lu partitions checked against %lu committed values\n",
              static_cast<unsigned long>(counts.appended), static_cast<unsigned long>(counts.crashes),
              static_cast<unsigned long>(counts.checked), static_cast<unsigned long>(counts.committed));
  EXPECT_GT(counts.appended, 20'000U);
  EXPECT_GT(counts.crashes, 3'000U);
}

}  // namespace
}  // namespace ottla
