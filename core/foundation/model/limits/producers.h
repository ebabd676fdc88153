// Limits on what a partition remembers of its producers.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

inline constexpr size_t kProducersMax = 100'000;
// A partition remembers this many batches of each producer. Kafka allows as many in flight.
inline constexpr size_t kProducerWindow = 5;
inline constexpr size_t kProducerSnapshotSizeMax = 64 * kMiB;

}  // namespace ottla::limits
