// Limits log lines that untrusted clients can cause: at most ten a second are logged, and the others are counted.
#pragma once

#include <cstdint>
#include <utility>

#include "core/foundation/base/time.h"

namespace ottla {

class LogRateLimiter {
 public:
  bool try_acquire(Instant now) {
    if (now >= second_ends_) {
      second_ends_ = now + Duration::from_s(1);
      logged_ = 0;
    }
    if (logged_ == kLinesPerSecond) {
      ++suppressed_;
      return false;
    }
    ++logged_;
    return true;
  }
  // Counts the lines that were left out since the last call.
  uint64_t take_suppressed_count() { return std::exchange(suppressed_, 0); }

 private:
  static constexpr int kLinesPerSecond = 10;
  Instant second_ends_;
  int logged_ = 0;
  uint64_t suppressed_ = 0;
};

}  // namespace ottla
