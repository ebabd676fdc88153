// Limits on the regular expressions that select topics and transactional ids.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// Subscriptions by regular expression. When topics change, the expression is matched against each of them, which takes
// at most one step for each pair of instruction and character.
inline constexpr size_t kPatternSizeMax = 8 * kKiB;
inline constexpr size_t kPatternProgramMax = 4'000;
inline constexpr int kPatternDepthMax = 200;
// Matching takes at most this many steps for one transactional id, or in one heartbeat. The next heartbeat continues
// the work.
inline constexpr int64_t kPatternStepsMax = 2'000'000;
// This bounds the steps for all ids of one ListTransactions request.
inline constexpr int64_t kListingPatternStepsMax = 100'000'000;

}  // namespace ottla::limits
