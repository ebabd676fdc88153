// Attacks on a broker with access rules.
#pragma once

#include <string>

namespace ottla {

// The names of the holes that let an attack through, as in core/access/planted_bugs.h. Empty if there are none.
std::string find_broker_holes();

}  // namespace ottla
