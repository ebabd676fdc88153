// Limits on client quotas.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// Each value of each entity counts as one quota.
inline constexpr size_t kClientQuotasMax = 100'000;
// This bounds the user name or the client id that a quota names.
inline constexpr size_t kQuotaNameSizeMax = kKiB;
// When a node has this many buckets, further clients share one bucket for each quota.
inline constexpr size_t kQuotaBucketsMax = 100'000;

}  // namespace ottla::limits
