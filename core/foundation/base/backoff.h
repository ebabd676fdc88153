#pragma once

#include <algorithm>

#include "core/foundation/base/time.h"

namespace ottla {

// Exponential backoff between retries. It adds no jitter, and its owner keeps the bounds.
class Backoff {
 public:
  // Returns `min` the first time, and then twice the previous delay. The result never exceeds `max`.
  Duration next(Duration min, Duration max) { return last_ = std::min(std::max(last_ * 2, min), max); }
  void reset() { last_ = Duration(); }

 private:
  Duration last_;
};

}  // namespace ottla
