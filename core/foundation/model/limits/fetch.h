// Limits on Fetch responses and fetch sessions.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This bounds the records of one response, whatever the settings allow.
inline constexpr size_t kFetchSizeMax = 1024 * kMiB;
// Once a response has copied this much, further small pieces are sent from files.
inline constexpr size_t kFetchCopiedSizeMax = 4 * kMiB;

// Partitions in all fetch sessions together. When they are full, further clients fetch without a session.
inline constexpr size_t kFetchSessionPartitionsMax = 500'000;
// This counts the partitions of one session that are unknown, on another broker or denied.
inline constexpr size_t kFetchSessionMissingMax = 1000;

}  // namespace ottla::limits
