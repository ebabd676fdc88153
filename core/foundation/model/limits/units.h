// The units of the limits. Each other header in this folder has the limits of one subject: the bounds on sizes, counts
// and depths that a client, a peer or a file could otherwise drive up. relations.cc checks them against each other.
//
// Limits that an operator may change are settings (core/foundation/model/settings.h). The constants here are fixed, and
// are the widest range of those settings.
//
// A change of a header rebuilds every file that includes it. So use a limit in a source file if you can, and keep those
// that a widely included header needs in a small header of their own.
#pragma once

#include <cstddef>

namespace ottla::limits {

inline constexpr size_t kKiB = 1024;
inline constexpr size_t kMiB = 1024 * kKiB;

}  // namespace ottla::limits
