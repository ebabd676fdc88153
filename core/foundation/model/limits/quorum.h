// Limits on the controller quorum and the metadata log.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// Four of nine voters may fail. More voters would only make every commit slower.
inline constexpr size_t kQuorumVotersMax = 9;
inline constexpr size_t kQuorumStateSizeMax = 64 * kKiB;
inline constexpr size_t kSnapshotSizeMax = 1024 * kMiB;
// This bounds the records that one request may write.
inline constexpr size_t kMetadataBatchSizeMax = 16 * kMiB;
// This counts the requests that are executed but not yet committed.
inline constexpr size_t kControllerRequestsMax = 10'000;

}  // namespace ottla::limits
