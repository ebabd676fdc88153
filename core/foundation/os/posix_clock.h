// The two clocks that a host passes to core with every tick.
#pragma once

#include <chrono>

#include "core/foundation/base/time.h"

namespace ottla {

// The monotonic clock. It never goes back, its zero has no meaning, and it stops while the machine is suspended.
[[nodiscard]] Instant monotonic_now();

// For the waits of the standard library, whose steady_clock is another one on macOS. It is 0 if the deadline has passed.
[[nodiscard]] std::chrono::nanoseconds time_until(Instant deadline);

// The wall clock. People and time servers set it, backwards too.
[[nodiscard]] Timestamp wall_now();

}  // namespace ottla
