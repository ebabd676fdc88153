// Limits on the work of assignors (core/protocol/assignor).
#pragma once

#include <cstddef>
#include <cstdint>

namespace ottla::limits {

// Steps that the sticky assignor takes to balance unequal subscriptions. They are counted and not timed, so that
// every machine computes the same assignment. A group that needs more steps gets a valid one that is less balanced.
inline constexpr int64_t kAssignorWorkMax = 50'000'000;
// Kafka has the same number. Another one would give other assignments.
inline constexpr size_t kUniformRoundsMax = 16;

}  // namespace ottla::limits
