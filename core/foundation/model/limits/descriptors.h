// Limits on file descriptors.
#pragma once

#include <cstddef>

namespace ottla::limits {

// A broker needs a budget of at least this many open files.
inline constexpr size_t kFilesOpenMin = 48;
// Each node that shares a process needs descriptors for its directory, its listener, its clients and a few logs.
inline constexpr size_t kProcessNodeDescriptorsMin = 32;

}  // namespace ottla::limits
