// Model checking of the rules of tiered storage: the invariants hold in every state within the bounds of each model.
#include <gtest/gtest.h>

#include <cstdio>

#include "core/storage/remote/tests/model_check_testing.h"

namespace ottla::remote::model {
namespace {

void expect_holds(const Options& options) {
  const auto result = check(options);
  ASSERT_TRUE(result.invariant.empty()) << describe("counterexample after", result);
  EXPECT_TRUE(result.holds()) << "the search is incomplete";
  std::fputs(describe("checked", result).c_str(), stdout);
}

TEST(TieringModel, failovers) {
  expect_holds({.uploads = 2});
  expect_holds({.deletions = false});
}

TEST(TieringModel, unclean_elections) {
  expect_holds({.uploads = 2, .unclean_elections = true});
  expect_holds({.uploads = 2, .elections = 2, .deletions = false, .unclean_elections = true});
}

TEST(TieringModel, rollback) {
  expect_holds({.offsets = 1, .elections = 0, .rollback = true});
  expect_holds({.deletions = false, .rollback = true});
}

TEST(TieringModel, attach) { expect_holds({.uploads = 2, .elections = 0, .attach = true}); }

TEST(TieringModel, take_over) {
  expect_holds({.offsets = 1, .deletions = false, .attach = true, .take_over = TakeOver::of_stopped_owner});
  expect_holds({.uploads = 2, .elections = 0, .attach = true, .take_over = TakeOver::of_running_owner});
}

TEST(TieringModel, taking_back) {
  expect_holds({.offsets = 1, .elections = 0, .attach = true, .take_over = TakeOver::and_back});
  expect_holds({.offsets = 1, .deletions = false, .attach = true, .take_over = TakeOver::and_back});
}

TEST(TieringModel, tombstones) {
  expect_holds({.offsets = 1, .uploads = 2, .tombstone = true});
  expect_holds({.offsets = 1, .uploads = 2, .elections = 0, .rollback = true, .tombstone = true});
  expect_holds({.offsets = 1,
                .uploads = 2,
                .elections = 0,
                .attach = true,
                .take_over = TakeOver::of_stopped_owner,
                .tombstone = true});
}

// No rule prevents these losses, and docs/internals/tiering.md says so. They also show that the invariants can fail.
TEST(TieringModel, has_its_documented_limits) {
  const std::string loss = "history that only the bucket had is destroyed";
  EXPECT_EQ(check({.rollback = true, .restored_disks = true}).invariant, loss);
  EXPECT_EQ(check({.deletions = false, .unclean_elections = true, .rollback = true}).invariant, loss);
  EXPECT_EQ(
      check(
          {.offsets = 1, .elections = 0, .deletions = false, .attach = true, .take_over = TakeOver::of_scrubbing_owner})
          .invariant,
      loss);
}

TEST(TieringModel, larger_bounds) {
  expect_holds({});
  expect_holds({.offsets = 3, .uploads = 2, .unclean_elections = true});
  expect_holds({.uploads = 2, .elections = 2, .unclean_elections = true});
  expect_holds({.uploads = 2, .rollback = true});
  expect_holds({.offsets = 1, .rollback = true});
  expect_holds({.offsets = 1, .uploads = 4, .deletions = false, .rollback = true});
  expect_holds({.uploads = 4, .elections = 0, .deletions = false, .rollback = true});
  expect_holds({.elections = 0, .attach = true, .take_over = TakeOver::of_stopped_owner});
  expect_holds({.offsets = 1, .deletions = false, .attach = true, .take_over = TakeOver::of_running_owner});
  expect_holds(
      {.offsets = 1, .elections = 0, .attach = true, .take_over = TakeOver::of_running_owner, .tombstone = true});
}

}  // namespace
}  // namespace ottla::remote::model
