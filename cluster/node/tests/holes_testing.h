// Attacks on the check of tokens.
#pragma once

#include <string>

namespace ottla {

// The names of the holes that let an attack through, as in core/access/planted_bugs.h. Empty if there are none.
std::string find_token_holes();

}  // namespace ottla
