// Limits on mirrors and archives, in the broker and in cluster/clients/mirror.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This leaves enough offsets for producers to continue after a promotion.
inline constexpr int64_t kMirroredOffsetMax = int64_t{1} << 62;
// One request appends at most this many markers to a partition.
inline constexpr size_t kMirrorAbortsMax = 256;
// This bounds ottla.mirror.source, which responses repeat.
inline constexpr size_t kMirrorSourceSizeMax = 255;
// A longer problem in a copier's report is truncated.
inline constexpr size_t kMirrorProblemSizeMax = 400;
// A copier fetches this much from all brokers of a source together, but at least 1 MiB from each.
inline constexpr size_t kCopierFetchesSizeMax = 12 * kMiB;

// An object is larger only if it has one larger batch.
inline constexpr size_t kArchiveObjectSizeMax = 16 * kMiB;
// These bound the transfers that run at a time, and their bytes.
inline constexpr size_t kArchiveTransfersMax = 8;
inline constexpr size_t kArchiveTransfersSizeMax = 32 * kMiB;
// Indexes are merged up to this size.
inline constexpr size_t kArchiveIndexExtentsMax = 50'000;
// One file has room for the state of a million partitions.
inline constexpr size_t kArchiveJsonValuesMax = 20'000'000;

}  // namespace ottla::limits
