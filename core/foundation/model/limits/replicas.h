// Limits on replicas and their data directories (core/replication/replica).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This counts the partitions in one replication message.
inline constexpr size_t kReplicationPartitionsMax = 1'000;
// A node keeps this many bytes of recent batches in memory for its followers.
inline constexpr size_t kLeaderTailsSizeMax = 16 * kMiB;

inline constexpr size_t kMetaPropertiesSizeMax = 64 * kKiB;
inline constexpr size_t kClusterIdSizeMax = 255;

}  // namespace ottla::limits
