#include <gtest/gtest.h>

#include "core/access/tests/holes_testing.h"
#include "core/base/tests/planted_testing.h"

namespace ottla {

TEST(PlantedBug, is_the_only_hole_that_attacks_find) { EXPECT_EQ(find_login_holes(), kPlantedBug); }

}  // namespace ottla
