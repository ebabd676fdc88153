// Notices that the syncs of a data directory hang.
//
// A directory is stalled when one sync is still unfinished replica.lag.time.max.ms after another replica was seen to
// have synced more than this node. That compares the disk with others. So storage that is slow for all nodes stalls
// none of them, and causes no elections. The stall ends when the syncs have been quick for a while.
#pragma once

#include <algorithm>
#include <utility>

#include "core/base/time.h"

namespace ottla {

class StallCheck {
 public:
  static constexpr Duration kRecoveryTime = Duration::from_s(10);

  explicit StallCheck(Duration lag_max)
      : lag_max_(lag_max), interval_(std::clamp(lag_max / 4, Duration::from_ms(10), Duration::from_ms(250))) {}

  // `sync_began`: of the oldest unfinished sync; never() if there is none. `is_outpaced()` says whether another replica
  // has synced more. It is called only while a sync is slow. Returns whether is_stalled() has changed.
  template <class IsOutpaced>
  bool tick(Instant now, Instant sync_began, IsOutpaced is_outpaced) {
    if (std::exchange(sync_began_, sync_began) != sync_began) outpaced_at_ = Instant::never();
    is_slow_ = sync_began != Instant::never() && now - sync_began >= lag_max_ / 3;
    if (is_slow_) slow_at_ = now;
    if (now >= next_deadline(sync_began)) {
      looked_at_ = now;
      if (!is_stalled_ && outpaced_at_ == Instant::never() && is_outpaced()) outpaced_at_ = now;
    }
    const bool is_stalled = is_stalled_ ? now - slow_at_ < kRecoveryTime
                                        : outpaced_at_ != Instant::never() && now - outpaced_at_ >= lag_max_;
    return std::exchange(is_stalled_, is_stalled) != is_stalled;
  }
  // While no sync runs, heartbeats cause enough turns.
  [[nodiscard]] Instant next_deadline(Instant sync_began) const {
    return sync_began == Instant::never() ? sync_began : std::max(sync_began, looked_at_) + interval_;
  }

  [[nodiscard]] bool is_stalled() const { return is_stalled_; }
  [[nodiscard]] bool is_slow() const { return is_slow_; }  // a sync is, at this moment

 private:
  Duration lag_max_;
  Duration interval_;
  Instant sync_began_ = Instant::never();
  Instant outpaced_at_ = Instant::never();  // during that sync
  Instant looked_at_;
  Instant slow_at_;
  bool is_slow_ = false;
  bool is_stalled_ = false;
};

}  // namespace ottla
