// Decides whether this node may delete data by age. Retention, compaction and the expiry of offsets, producers and
// transactional ids all trust the wall clock, and what they delete is gone from every replica.
//
// The controller compares the brokers' clocks using their heartbeats. Without a majority to compare with, a node
// distrusts its wall clock for a while after it has jumped relative to the monotonic clock.
//
// If a majority disagrees with a node's clock, the node uses the majority's time. Otherwise it would refuse records as
// too new, and write timestamps that make other nodes delete offsets and abort transactions.
#pragma once

#include "core/foundation/base/time.h"
#include "core/replication/controller/channel.h"

namespace ottla {

class ClockCheck {
 public:
  void tick(Instant now, Timestamp wall);
  // Distrusts the clock until the controller's first comparison, or for a few seconds at most. A node calls this when
  // it starts in a cluster.
  void await_comparison();
  // Applies the controller's comparison of the clocks. `sent_at` is the time at which the compared heartbeat was sent.
  void on_comparison(const ClockComparison& comparison, Instant sent_at);

  [[nodiscard]] bool is_trusted() const { return skew_ == Duration() && now_ >= awaited_until_; }
  // Returns how far the clock is ahead of the majority's, or how far it has jumped ahead. The skew is 0 unless the
  // clock counts as wrong.
  [[nodiscard]] Duration skew() const { return skew_; }
  // Returns the wall time of the last tick, corrected to the majority's time if this node's clock is wrong.
  [[nodiscard]] Timestamp corrected_wall() const { return wall_ + (Duration() - correction_); }
  [[nodiscard]] bool has_jumped() const { return skew_ != Duration() && jumped_at_ != Instant::never(); }

 private:
  void update_correction(const ClockComparison& comparison);

  Instant now_;
  Timestamp wall_;
  Instant awaited_until_;
  // The time of the last jump is Instant::never() if the clock has not jumped since the last comparison.
  Instant jumped_at_ = Instant::never();
  Duration skew_;
  Duration correction_;
  Instant outvoted_since_ = Instant::never();
  bool is_compared_ = false;
};

}  // namespace ottla
