// Model checking of the Raft rules within small bounds. Each model is the smallest in which some rule matters, so a
// mistake in that rule gives a short counterexample.
#include <gtest/gtest.h>

#include "core/replication/raft/tests/model_check_testing.h"

namespace ottla {
namespace {

void expect_small_model_holds(const raft_testing::ModelOptions& options) {
  const auto result = raft_testing::check_model(options);
  ASSERT_TRUE(result.invariant.empty()) << describe("counterexample after", result);
  EXPECT_TRUE(result.holds()) << "the search is incomplete";
}

TEST(SmallModel, three_bootstrap) { expect_small_model_holds({}); }

TEST(SmallModel, one_joins_a_single_voter) { expect_small_model_holds({.configured = 1, .joiners = 1, .disks = 1}); }

TEST(SmallModel, two_join_a_single_voter) { expect_small_model_holds({.configured = 1, .joiners = 2, .disks = 1}); }

TEST(SmallModel, three_bootstrap_and_lose_two_disks) { expect_small_model_holds({.disks = 2, .any_disk = true}); }

TEST(SmallModel, three_bootstrap_and_lose_one_disk) { expect_small_model_holds({.disks = 1, .any_disk = true}); }

TEST(SmallModel, voters_are_removed) { expect_small_model_holds({.bootstrapped = true, .removals = true}); }

TEST(SmallModel, a_voter_loses_its_disk) {
  expect_small_model_holds({.bootstrapped = true, .disks = 1, .stores = true});
}

TEST(SmallModel, a_voter_is_restored) {
  expect_small_model_holds({.bootstrapped = true, .entries = 2, .stores = true, .restores = true});
}

TEST(SmallModel, a_restored_voter_uses_an_epoch_again) {
  expect_small_model_holds(
      {.bootstrapped = true, .epochs = 2, .entries = 3, .appends = true, .stores = true, .restores = true});
}

TEST(SmallModel, two_join_a_leader_that_syncs_late) {
  expect_small_model_holds({.configured = 1, .joiners = 2, .syncs_late = true});
}

TEST(SmallModel, two_join_a_leader_that_appends_and_syncs_late) {
  expect_small_model_holds({.configured = 1, .joiners = 2, .appends = true, .syncs_late = true});
}

TEST(SmallModel, a_response_is_delayed) {
  expect_small_model_holds({.bootstrapped = true, .entries = 3, .appends = true, .late = true});
}

TEST(SmallModel, leaders_of_four_epochs_append) {
  expect_small_model_holds({.bootstrapped = true, .epochs = 4, .appends = true});
}

TEST(SmallModel, one_of_four_voters_is_removed) {
  expect_small_model_holds({.configured = 4, .bootstrapped = true, .entries = 3, .removals = true});
}

TEST(SmallModel, three_voters_elect_leaders) { expect_small_model_holds({.bootstrapped = true}); }

TEST(SmallModel, voters_are_removed_and_lose_a_disk) {
  expect_small_model_holds({.bootstrapped = true, .disks = 1, .removals = true});
}

}  // namespace
}  // namespace ottla
