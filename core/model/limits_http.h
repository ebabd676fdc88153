// Limits of the HTTP ports and of the console. To delete in limits.h: kConsoleSessionRequestsMax.
// kHttpBufferedSizeMax is now the memory of a port that belongs to no node.
#pragma once

#include "core/model/limits.h"

namespace ottla::limits {

inline constexpr size_t kHttpTurnReadSizeMax = 256 * kKiB;  // beyond this, a connection gets one small read in a turn
inline constexpr size_t kConsoleUserRequestsMax = 32;       // that run or wait
inline constexpr size_t kConsoleOperationMemoryMin = 16 * kMiB;  // enough for a batch of the default max.message.bytes
inline constexpr size_t kConsolePatternMemoryMax = kMiB;
inline constexpr size_t kConsolePatternCountsMax = 4000;  // the sum of its {n}; compiling takes quadratic time
// A pattern's instructions times the bytes of one key or value. A match cannot be interrupted.
inline constexpr size_t kConsolePatternStepsMax = 50'000'000;

}  // namespace ottla::limits
