// Limits on compaction (core/storage/cleanup).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// The memory for the keys of one compaction pass, at 24 bytes each. More keys take more passes. Kafka has the same
// limit.
inline constexpr size_t kCleanerMapSizeMax = 128 * kMiB;

}  // namespace ottla::limits
