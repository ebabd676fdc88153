// Limits of the audit log.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// A request whose JSON is larger is refused.
inline constexpr size_t kAuditRequestSizeMax = kMiB;
// A larger response is truncated.
inline constexpr size_t kAuditResponseSizeMax = 64 * kKiB;
// If a request has changed nothing, its entry has only this much of the request and of the response.
inline constexpr size_t kAuditExcerptSizeMax = 4 * kKiB;
// This bounds a principal or a client id.
inline constexpr size_t kAuditNameSizeMax = 512;

// This rate is for one user and one kind of event, at one node.
inline constexpr size_t kAuditBytesPerSecond = 32 * kKiB;
inline constexpr size_t kAuditBurstSize = 2 * kMiB;
// This rate is for the changes of all users together.
inline constexpr size_t kAuditAllBytesPerSecond = 128 * kKiB;
inline constexpr size_t kAuditAllBurstSize = 4 * kMiB;
inline constexpr size_t kAuditRatesMax = 4096;

// This bounds the entries that wait for one partition.
inline constexpr size_t kAuditQueueSizeMax = 8 * kMiB;
// The entry that exceeds this size is the last of its batch.
inline constexpr size_t kAuditBatchSize = 256 * kKiB;

inline constexpr int64_t kAuditRetentionMs = int64_t{90} * 86'400'000;
inline constexpr int64_t kAuditRetentionMsMin = int64_t{7} * 86'400'000;
// These sizes are for each partition.
inline constexpr int64_t kAuditRetentionSize = 1024 * kMiB;
inline constexpr int64_t kAuditRetentionSizeMin = 256 * kMiB;

}  // namespace ottla::limits
