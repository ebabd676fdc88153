// Makes text from a person or a file safe to show in a message: quoted, shortened, and without characters that control
// a terminal or begin a new line in a log.
#pragma once

#include <string>
#include <string_view>

namespace ottla {

// Replaces control characters, and bytes that are not UTF-8, by '?'.
std::string quoted(std::string_view text);

}  // namespace ottla
