// Notices that the syncs of a data directory hang.
//
// A directory is stalled if a sync is still unfinished ottla.replica.stall.timeout.ms after another replica was seen to
// have synced more than this node, or if slow syncs follow each other for that long. Storage that is slow everywhere
// may stall several nodes, and then the controller stops moving leaders (remove_stalled_leader()). The stall ends when
// syncs have been fast for kRecoveryTime. That time is short, because until then a second hung disk looks like storage
// that is slow everywhere.
#pragma once

#include <algorithm>
#include <utility>

#include "core/foundation/base/time.h"

namespace ottla {

class StallCheck {
 public:
  // A sync that takes this long is reported as slow, because a new leader needs several syncs in a row before it can
  // serve.
  static constexpr Duration kSlowSyncMin = Duration::from_s(1);
  static constexpr Duration kRecoveryTime = Duration::from_s(5);

  explicit StallCheck(Duration timeout)
      : timeout_(timeout), interval_(std::clamp(timeout / 4, Duration::from_ms(10), Duration::from_ms(250))) {}

  // Returns whether is_stalled() has changed. `sync_began` is the start of the oldest unfinished sync, or never() if
  // there is none. `has_synced_less()` says whether another replica has synced more than this node, and is called only
  // after a sync has been running for a while.
  template <class HasSyncedLess>
  bool tick(Instant now, Instant sync_began, HasSyncedLess has_synced_less) {
    if (sync_began != sync_began_) on_other_sync(now, sync_began);
    if (sync_began != Instant::never() && now - sync_began >= kSlowSyncMin) reported_ = {sync_began, now};
    is_slow_ = sync_began != Instant::never() && now - sync_began >= timeout_ / 3;
    if (is_slow_) slow_at_ = now;
    if (now >= next_deadline(sync_began)) {
      looked_at_ = now;
      if (!is_stalled_) behind_since_ = has_synced_less() ? std::min(behind_since_, now) : Instant::never();
    }
    const bool lags = is_slow_ && behind_since_ != Instant::never() && now - behind_since_ >= timeout_;
    const bool is_stalled = is_stalled_ ? now - slow_at_ < kRecoveryTime : lags;
    return std::exchange(is_stalled_, is_stalled) != is_stalled;
  }
  // There is no deadline while no sync is running, because heartbeats wake the event loop often enough.
  [[nodiscard]] Instant next_deadline(Instant sync_began) const {
    return sync_began == Instant::never() ? sync_began : std::max(sync_began, looked_at_) + interval_;
  }

  [[nodiscard]] bool is_stalled() const { return is_stalled_; }
  // Whether a sync that is running right now is slow.
  [[nodiscard]] bool is_slow() const { return is_slow_; }

  // Returns the duration of the latest sync that took at least kSlowSyncMin, or 0 if there was none recently. Such
  // syncs delay clients even when they cause no failover.
  [[nodiscard]] Duration slow_sync_time(Instant now) const {
    return now - reported_.end < kSlowSyncMin * 3 ? reported_.end - reported_.start : Duration();
  }

 private:
  struct Interval {
    Instant start;
    Instant end;
  };

  // Consecutive slow syncs count as one delay, because a record that arrives during one sync also waits for the next.
  void on_other_sync(Instant now, Instant sync_began) {
    const Instant before = std::exchange(sync_began_, sync_began);
    const bool goes_on =
        before == Instant::never() ? sync_began - changed_at_ < interval_ : now - before >= timeout_ / 2;
    if (!goes_on) behind_since_ = Instant::never();
    changed_at_ = now;
  }

  Duration timeout_;
  Duration interval_;
  Instant sync_began_ = Instant::never();
  // The time at which sync_began_ last changed.
  Instant changed_at_;
  Instant behind_since_ = Instant::never();
  // The start and end of the latest sync that took at least kSlowSyncMin.
  Interval reported_;
  Instant looked_at_;
  Instant slow_at_;
  bool is_slow_ = false;
  bool is_stalled_ = false;
};

}  // namespace ottla
