// Limits on the work that schemas may cause (core/coordinators/registry/schema_budget.h).
#pragma once

#include <cstddef>

namespace ottla::limits {

// One request or one batch may take this many steps, which is a few seconds.
inline constexpr size_t kSchemaStepsMax = 100'000'000;
// One call of a library may take fewer steps, because it cannot be cancelled.
inline constexpr size_t kSchemaStepsAtOnceMax = 10'000'000;

}  // namespace ottla::limits
