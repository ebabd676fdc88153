// Model checking of the replication rules: the invariants hold in every state within the bounds of each model.
#include <gtest/gtest.h>

#include <cstdio>

#include "core/replication/replica/tests/model_check_testing.h"

namespace ottla {
namespace {

using replica_testing::Restores;

void expect_model_holds(const replica_testing::ModelOptions& options) {
  const auto result = replica_testing::check_model(options);
  ASSERT_TRUE(result.invariant.empty()) << describe("counterexample after", result);
  EXPECT_TRUE(result.holds()) << "the search is incomplete";
  std::fputs(describe("checked", result).c_str(), stdout);
}

TEST(ReplicationModel, replicated_topic) { expect_model_holds({}); }

TEST(ReplicationModel, replicated_topic_with_disk_losses) { expect_model_holds({.disk_losses = true}); }

TEST(ReplicationModel, persisted_topic_with_disk_losses) {
  expect_model_holds({.persisted = true, .disk_losses = true});
}

TEST(ReplicationModel, reassignments) { expect_model_holds({.reassignments = true}); }

TEST(ReplicationModel, min_isr_changes) { expect_model_holds({.power_cuts = false, .min_changes = true}); }

TEST(ReplicationModel, reassignments_with_an_unset_min_isr) {
  expect_model_holds({.power_cuts = false, .reassignments = true, .is_min_isr_unset = true});
}

TEST(ReplicationModel, durability_changes) { expect_model_holds({.durability_changes = true}); }

TEST(ReplicationModel, noticed_restores) {
  expect_model_holds({.records = 2, .power_cuts = false, .restores = Restores::noticed, .delays = false});
}

// Two histories need two records.
TEST(ReplicationModel, unnoticed_restores) {
  expect_model_holds({.records = 2, .power_cuts = false, .restores = Restores::unnoticed, .delays = false});
}

TEST(ReplicationModel, unclean_elections) {
  expect_model_holds({.records = 2, .power_cuts = false, .unclean_elections = true, .delays = false});
}

TEST(ReplicationModel, unnoticed_restores_and_unclean_elections) {
  expect_model_holds({.restores = Restores::unnoticed, .unclean_elections = true, .delays = false});
}

// With two records there are too many states to visit all, so this visits those that the shortest traces reach.
TEST(ReplicationModel, two_records) {
  const auto result = replica_testing::check_model({.records = 2}, 3'000'000);
  EXPECT_TRUE(result.invariant.empty()) << describe("counterexample after", result);
}

}  // namespace
}  // namespace ottla
