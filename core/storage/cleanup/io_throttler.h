// Keeps compaction within log.cleaner.io.max.bytes.per.second. A pass works in pieces, and after each piece it pauses
// for as long as the piece should have taken at that rate.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>

#include "core/foundation/base/time.h"

namespace ottla {

class IoThrottler {
 public:
  void set_limit(double bytes_per_second) { limit_ = std::max(bytes_per_second, 1.0); }

  // Returns how many bytes to read and write before the next pause. Without a rate limit there is no pause.
  [[nodiscard]] int64_t bytes_per_interval() const {
    constexpr double kUnlimited = 1e15;
    constexpr double kIntervalsPerSecond = 4;
    return limit_ >= kUnlimited ? std::numeric_limits<int64_t>::max()
                                : static_cast<int64_t>(limit_ / kIntervalsPerSecond);
  }
  // Returns when work may continue after a piece of `size` bytes that began at `began`.
  [[nodiscard]] Instant resume_time(Instant began, int64_t size) const {
    constexpr double kPauseSecondsMax = 3600;
    const double seconds = std::min(static_cast<double>(size) / limit_, kPauseSecondsMax);
    return began + Duration::from_us(static_cast<int64_t>(seconds * 1e6));
  }

 private:
  double limit_ = std::numeric_limits<double>::max();
};

}  // namespace ottla
