// Checks that broken replication is noticed: this file is built with each bug of rules.cc and some others, and without
// any.
#include <gtest/gtest.h>

#include <algorithm>

#include "core/base/tests/planted_testing.h"
#include "core/replica/tests/replication_testing.h"
#include "core/replica/tests/model_check_testing.h"

namespace ottla::replica_testing {
namespace {

// With two records there are too many orders to try all of them, so this looks at the shortest ones.
constexpr uint64_t kStatesMax = 3'000'000;

// A bug outside of rules.cc needs logs, disks and links.
constexpr uint64_t kLivesMax = 200;

std::string find_in_lives() {
  ReplicationCounts counts;
  for (uint64_t seed = 1; seed <= kLivesMax; ++seed) {
    const std::string broken = run_replication(seed, counts);
    if (!broken.empty()) return std::to_string(seed) + " of " + std::to_string(kLivesMax) + " lives: " + broken;
  }
  return {};
}

TEST(PlantedBug, breaks_a_promise) {
  const std::vector<NamedModel>& all = orders_that_show_bugs();
  const std::string_view name = kPlantedBug.empty() ? "believes_earlier_epochs" : kPlantedBug;
  const auto tried = std::ranges::find(all, name, &NamedModel::name);
  if (tried == all.end()) {
    const std::string broken = find_in_lives();
    EXPECT_NE(broken, "") << name << " was not noticed";
    std::puts(broken.c_str());
    return;
  }
  const auto found = check_model(tried->options, kStatesMax);
  EXPECT_EQ(found.policy.empty(), kPlantedBug.empty()) << found.policy;
  std::puts(describe(tried->name, found).c_str());
}

}  // namespace
}  // namespace ottla::replica_testing
