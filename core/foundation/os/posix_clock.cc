#include "core/foundation/os/posix_clock.h"

#include <time.h>

#include <algorithm>
#include <cerrno>

#include "core/foundation/base/assert.h"

namespace ottla {
namespace {

timespec now(clockid_t clock) {
  timespec time{};
  OTTLA_ASSERT(::clock_gettime(clock, &time) == 0, errno);
  return time;
}

}  // namespace

Instant monotonic_now() {
#ifdef __APPLE__
  const timespec time = now(CLOCK_UPTIME_RAW);  // its CLOCK_MONOTONIC goes on while the machine sleeps
#else
  const timespec time = now(CLOCK_MONOTONIC);
#endif
  return Instant::from_ns(time.tv_sec * 1'000'000'000 + time.tv_nsec);
}

std::chrono::nanoseconds time_until(Instant deadline) {
  constexpr int64_t kCentury = int64_t{100} * 365 * 24 * 3600 * 1'000'000'000;  // the library adds it to its clocks
  const int64_t now = monotonic_now().ns();
  return std::chrono::nanoseconds(std::clamp(deadline.ns(), now, now + kCentury) - now);
}

Timestamp wall_now() {
  const timespec time = now(CLOCK_REALTIME);
  return Timestamp::from_ms(time.tv_sec * 1'000 + time.tv_nsec / 1'000'000);
}

}  // namespace ottla
