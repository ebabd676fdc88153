// The name of the bug that this test program is built with, as in the room's planted_bugs.h. Empty if there is none.
#pragma once

#include <string_view>

#ifndef OTTLA_PLANTED_BUG
#define OTTLA_PLANTED_BUG ""
#endif

namespace ottla {

inline constexpr std::string_view kPlantedBug = OTTLA_PLANTED_BUG;

}  // namespace ottla
