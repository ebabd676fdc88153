// A token bucket that may go into debt. Its tokens are time: at a rate of r, an amount of n costs n / r seconds. So the
// bucket is a single instant, it needs no refilling, and its debt is the time that its user has to wait.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/foundation/base/time.h"

namespace ottla {

class TokenBucket {
 public:
  // The cost of `amount` at `rate` per second, which is above 0.
  static Duration cost(double amount, double rate) {
    constexpr double kNsMax = 1e18;
    return Duration::from_ns(static_cast<int64_t>(std::min(amount * 1e9 / rate, kNsMax)));
  }

  // The bucket has saved at most `capacity`. A new one is full.
  void take(Duration tokens, Duration capacity, Instant now) {
    paid_until_ = std::max(paid_until_, now - capacity) + tokens;
  }
  void set_debt(Duration left, Instant now) { paid_until_ = now + left; }
  void limit_debt(Duration most, Instant now) { paid_until_ = std::min(paid_until_, now + most); }

  [[nodiscard]] Instant paid_until() const { return paid_until_; }  // the end of its debt
  [[nodiscard]] Duration debt(Instant now) const { return std::max(paid_until_, now) - now; }
  [[nodiscard]] bool is_full(Duration capacity, Instant now) const { return paid_until_ <= now - capacity; }

 private:
  Instant paid_until_ = Instant::from_ns(INT64_MIN);
};

}  // namespace ottla
