// Limits on what a node keeps for its metrics and for the console.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// The other topics of a node share one series.
inline constexpr size_t kTopicsWithMetricsMax = 1000;
// This many pairs of group and topic have their own series for the lag.
inline constexpr size_t kGroupTopicsWithMetricsMax = 5000;
// The errors in a larger response of the controller are not counted.
inline constexpr size_t kCountedErrorsBodySizeMax = 64 * kKiB;

// The samples of a broker's throughput cover one hour.
inline constexpr size_t kActivitySamplesMax = 361;
// A broker remembers this many elections and changes of ISRs.
inline constexpr size_t kActivityEventsMax = 512;

}  // namespace ottla::limits
