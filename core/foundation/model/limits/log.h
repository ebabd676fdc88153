// Limits on logs and their files (core/storage/log).
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

inline constexpr size_t kPartitionsPerDirectoryMax = 1'000'000;
inline constexpr size_t kSegmentsPerPartitionMax = 1'000'000;
// The positions in an index are int32.
inline constexpr int64_t kSegmentSizeMax = INT32_MAX;
inline constexpr size_t kBatchesInWriteMax = 64;
// Records that a data directory copies into memory for fetch responses, when no more files may stay open for them.
// Beyond it each response gets one batch.
inline constexpr size_t kCopiedSlicesSizeMax = 64 * kMiB;
// Unsynced bytes that one partition keeps in memory, to write them again if the sync fails. With more than that, a
// failed sync takes the partition offline.
inline constexpr size_t kUnsyncedRetainedMax = 64 * kMiB;

// segment.index.bytes may ask for less.
inline constexpr size_t kIndexFileSizeMax = 128 * kMiB;
// This is enough for a segment full of aborted transactions.
inline constexpr size_t kAbortedIndexSizeMax = 512 * kMiB;
// A side file grows by 32 MiB for each TiB of its partition.
inline constexpr size_t kSideFileSizeMax = 1024 * kMiB;
// Kafka's checkpoint files have a line for each partition.
inline constexpr size_t kCheckpointFileSizeMax = 128 * kMiB;
// This counts the lines of one leader-epoch-checkpoint file.
inline constexpr size_t kLeaderEpochsMax = 100'000;
inline constexpr size_t kLeaderEpochFileSizeMax = 4 * kMiB;
inline constexpr size_t kPartitionMetadataSizeMax = 4 * kKiB;

// Failed logs keep journal files from being deleted. A journal with more files than this copies no batches.
inline constexpr size_t kJournalFilesMax = 6;
// This bounds the batches that one frame of the journal copies.
inline constexpr size_t kJournalRoundSizeMax = kMiB;

}  // namespace ottla::limits
