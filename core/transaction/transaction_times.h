// The pauses before a coordinator asks for missing markers again: each is twice the one before it, up to the maximum.
#pragma once

#include "core/base/time.h"

namespace ottla {

inline constexpr Duration kMarkerBackoffMin = Duration::from_ms(20);
inline constexpr Duration kMarkerBackoffMax = Duration::from_s(1);

}  // namespace ottla
