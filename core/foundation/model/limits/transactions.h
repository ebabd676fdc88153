// Limits of the transaction coordinator (core/coordinators/transaction).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// The record of an open transaction, which lists all its partitions. The record of its end is hardly larger.
inline constexpr size_t kTransactionRecordSizeMax = 512 * kKiB;
// This counts the ids of one coordinator.
inline constexpr size_t kTransactionalIdsMax = 1'000'000;

}  // namespace ottla::limits
