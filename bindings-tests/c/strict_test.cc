#include <gtest/gtest.h>

#include "bindings-tests/c/strict.h"

namespace {

TEST(StrictC, runs_a_cluster) { EXPECT_EQ(run_cluster_in_c(), nullptr) << run_cluster_in_c(); }

}  // namespace
