// Reads a file that a person has named: settings, certificates, keys. It may lie anywhere, and be a pipe.
#pragma once

#include <cstddef>
#include <string>

#include "core/foundation/base/result.h"

namespace ottla {

// The error names the file, and what is wrong with it.
Result<std::string, std::string> read_user_file(const std::string& path, size_t size_max);

}  // namespace ottla
