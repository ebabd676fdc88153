// Limits on share groups, their sessions and their dead letters.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// Every save of a share-partition repeats the group's id.
inline constexpr size_t kShareGroupIdSizeMax = 255;
// This is the size of a UUID as text, as in Kafka.
inline constexpr size_t kShareMemberIdSizeMax = 36;
inline constexpr size_t kShareMemberTopicsMax = 1000;
// Share groups never expire. These two hold for each partition of __consumer_offsets.
inline constexpr size_t kShareGroupsMax = 10'000;
inline constexpr size_t kStoredSharePartitionsMax = 100'000;
// The snapshot of a share-partition. No value of share.partition.max.record.locks allows more ranges.
inline constexpr size_t kShareRangesMax = 10'000;

// These count the partitions of one session, and of all sessions of a node.
inline constexpr size_t kShareSessionPartitionsMax = 10'000;
inline constexpr size_t kShareSessionsPartitionsMax = 500'000;
// When the node has reached its limit, a session may still have this many partitions.
inline constexpr size_t kSmallShareSessionPartitionsMax = 250;
// One read of a partition looks at the headers of this many batches.
inline constexpr size_t kShareBatchesPerReadMax = 1024;
// Batches whose records are delivered a few at a time are kept uncompressed. A larger batch is sent whole.
inline constexpr size_t kUnpackedBatchSizeMax = 2 * kMiB;
inline constexpr size_t kUnpackedBatchesSizeMax = 32 * kMiB;

// A node has this many writes of dead letters in flight, each with one batch.
inline constexpr size_t kDeadLetterWritesMax = 16;
inline constexpr size_t kDeadLetterProblemSizeMax = 512;
// The reasons of dead records that wait for their letters: in one share-partition, and in all those of a node.
inline constexpr size_t kPartitionDeadReasonsSizeMax = 2 * kMiB;
inline constexpr size_t kDeadReasonsSizeMax = 16 * kMiB;
// This counts the offsets in one ReviveRecords request.
inline constexpr size_t kRevivedOffsetsMax = 500;

}  // namespace ottla::limits
