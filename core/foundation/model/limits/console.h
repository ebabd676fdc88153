// Limits of the web console (cluster/server/console).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

inline constexpr size_t kConsoleConnectionsMax = 128;
inline constexpr size_t kConsoleSessionsMax = 64;
// This many requests run at a time.
inline constexpr size_t kConsoleThreadsMax = 8;
// This counts the requests of one user that run or wait.
inline constexpr size_t kConsoleUserRequestsMax = 32;
// This is enough for a batch of the default max.message.bytes.
inline constexpr size_t kConsoleOperationMemoryMin = 16 * kMiB;

// This counts the topics, partitions or records in a response.
inline constexpr size_t kConsoleRowsMax = 500;
// One request may ask about the logs of this many partitions.
inline constexpr size_t kConsolePartitionsMax = 2000;
// One request fetches the offsets of this many groups.
inline constexpr size_t kConsoleGroupsMax = 200;
// This bounds the records in a response, but a response always has at least one.
inline constexpr size_t kConsoleRecordsSizeMax = 4 * kMiB;
// A list of records shows this much of each key, value and header.
inline constexpr size_t kConsolePreviewSizeMax = 2 * kKiB;
inline constexpr size_t kConsoleSimulationStepsMax = 500;

inline constexpr size_t kConsolePatternMemoryMax = kMiB;
// This bounds the sum of a pattern's counts {n}, because compiling takes quadratic time.
inline constexpr size_t kConsolePatternCountsMax = 4000;
// A pattern's instructions times the bytes of one key or value. A match cannot be interrupted.
inline constexpr size_t kConsolePatternStepsMax = 50'000'000;

}  // namespace ottla::limits
