// Where tests find their data.
#pragma once

#include <string>

namespace ottla {

// The absolute path of a file or folder, given its path from the repository's root.
std::string source_path(const std::string& relative);

}  // namespace ottla
