// Limits on tiered storage (core/storage/remote, core/broker/tiering).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// A block is larger than usual if it has one large batch, or very many aborted transactions.
inline constexpr size_t kRemoteBlockSizeMax = 1024 * kMiB;
// This bounds a root or an index page.
inline constexpr size_t kRemotePageSizeMax = 8 * kMiB;
// A folder normally has one or two roots. Failed commits leave more, until a sweep deletes them.
inline constexpr size_t kRemoteRootsMax = 100'000;
inline constexpr size_t kHaltReasonSizeMax = 1024;

// The host makes the threads for the bucket as they are needed. These bound the settings that ask for them.
inline constexpr size_t kBucketThreadsMax = 256;
inline constexpr size_t kRemoteReadsMax = 128;
inline constexpr size_t kRemoteRoundsMax = 24;

// The requests that one partition has in flight, for its upload and for its read-ahead.
inline constexpr size_t kRemoteRequestsPerPartitionMax = 4;
// The loads that one partition has queued or running. Its other readers wait until one has ended.
inline constexpr size_t kRemoteLoadsPerPartitionMax = 16;
// Each search by time may decompress with the memory of one job.
inline constexpr size_t kRemoteSearchesMax = 4;
// The changes of remote logs that one broker has sent to the controller.
inline constexpr size_t kRemoteCommitsMax = 16;
// A response to ListRemoteTopics has at most this many topics, since each takes several requests to the bucket.
inline constexpr size_t kListedRemoteTopicsMax = 32;

}  // namespace ottla::limits
