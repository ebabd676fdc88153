// Checks that the room's tests notice a broken quorum: this file is built with each bug of planted_bugs.h, and without
// any.
#include <gtest/gtest.h>

#include "core/base/tests/planted_testing.h"
#include "core/raft/tests/notice_testing.h"

namespace ottla {
namespace {

TEST(PlantedBug, is_noticed) {
  const std::string noticed = raft_testing::notice(kPlantedBug);
  EXPECT_EQ(!noticed.empty(), !kPlantedBug.empty()) << noticed;
  std::puts(noticed.c_str());
}

}  // namespace
}  // namespace ottla
