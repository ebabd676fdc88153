// Limits on JSON documents (core/foundation/json).
#pragma once

#include <cstddef>

namespace ottla::limits {

// A nested Avro record takes three or four levels.
inline constexpr size_t kJsonDepthMax = 200;
inline constexpr size_t kJsonValuesMax = 1'000'000;

}  // namespace ottla::limits
