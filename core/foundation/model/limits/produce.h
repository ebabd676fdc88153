// Limits on validating and appending produced batches.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// Largest batch of a producer that is decompressed on the loop, and largest one that is compressed again there, which
// takes gzip and zstd many times as long. Larger batches are jobs.
inline constexpr size_t kInlineUncompressedMax = 64 * kKiB;
inline constexpr size_t kInlineConvertedMax = 16 * kKiB;
// Records that a job compresses again, unless max.message.bytes is larger. Above the second size it uses no level above
// the default, because the highest levels take seconds and 17 MB for each MiB.
inline constexpr size_t kConvertedSizeMax = 16 * kMiB;
inline constexpr size_t kHighlyCompressedSizeMax = kMiB;
// One job validates at most this many batches.
inline constexpr size_t kJobBatchesMax = 256;
// A job that has converted this much leaves the other batches to the next job.
inline constexpr size_t kJobResultSizeMax = kMiB;

// Record errors that one Produce response lists. The producer treats the other records of such a batch as valid, and
// gets their errors when it sends them again.
inline constexpr size_t kRecordErrorsMax = 10'000;
// A longer error message is truncated.
inline constexpr size_t kRecordErrorSizeMax = 1000;
// Producers that have to send a rejected batch again before their next ones are accepted, in all partitions together.
// At least this many of the latest ones are remembered, and at most twice as many.
inline constexpr size_t kRejectedBatchesMax = 50'000;

// The small appends of one turn are queued and written together. A larger batch gets a write of its own.
inline constexpr size_t kQueuedBatchSizeMax = 64 * kKiB;
inline constexpr size_t kQueuedBatchesSizeMax = 256 * kKiB;
inline constexpr size_t kQueuedRequestsMax = 256;

// Validation of produced records: different schemas in one batch, in one lookup of a request, and in a broker's cache;
// and the refused records of a batch that the response lists.
inline constexpr size_t kBatchSchemasMax = 256;
inline constexpr size_t kSchemaLookupMax = 1024;
inline constexpr size_t kKnownSchemasMax = 4096;
inline constexpr size_t kSchemaViolationsMax = 100;

}  // namespace ottla::limits
