// Limits on the memory for decompressing record batches (core/protocol/record).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

inline constexpr int kZstdWindowLogMax = 27;
// Memory that a reusable buffer or decompressor keeps between two batches; a larger one is freed.
inline constexpr size_t kScratchRetainedSizeMax = 16 * kMiB;

}  // namespace ottla::limits
