// Limits on what one request may ask of a broker (core/broker/api).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// Elements in all arrays of one request: topics, partitions, names, numbers. Each element can cost the loop some work
// while other clients wait, so a request with more is malformed. The same holds for the size of all its strings and
// bytes, without records. Both limits grow with the cluster, so that a request can name every partition of a broker.
inline constexpr size_t kRequestElementsBase = 50'000;
inline constexpr size_t kRequestElementsMax = 250'000;
constexpr size_t request_elements_max(size_t partition_count) {
  const size_t count = kRequestElementsBase + 4 * partition_count;
  return count < kRequestElementsMax ? count : kRequestElementsMax;
}
inline constexpr size_t kRequestTextSizeBase = 8 * kMiB;
constexpr size_t request_text_size_max(size_t partition_count) { return kRequestTextSizeBase + 256 * partition_count; }

// One Metadata request creates at most this many topics. The client asks again for the rest.
inline constexpr size_t kAutoCreatedTopicsMax = 1000;
// DescribeConfigs refuses the resources beyond this number.
inline constexpr size_t kConfigResourcesDescribedMax = 20'000;
// One DescribeConfigs response lists at most this many settings of groups and brokers.
inline constexpr size_t kOtherConfigsDescribedMax = 20'000;
// This counts the groups and the topics in a request.
inline constexpr size_t kOffsetFetchNamesMax = 50'000;
// This applies to WriteTxnMarkers, which our nodes do not send.
inline constexpr size_t kMarkersPerRequestMax = 1000;

}  // namespace ottla::limits
