// An id that changes each time the machine boots.
#pragma once

#include <string>

namespace ottla {

// While it stays the same, the system has kept everything that killed processes wrote. Empty if the system does not
// say.
std::string boot_id();

}  // namespace ottla
