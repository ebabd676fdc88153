// Logs the ISR changes of the partitions that this broker leads. A failover changes thousands at once, so after the
// first lines of an interval it only counts them. Each cause has its own limit, so that routine changes do not hide a
// slow follower.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/node_event.h"

namespace ottla {

struct IsrUpdate {
  enum class Cause : uint8_t { caught_up, lags, stalled, controller };
  BrokerId follower = kNoBroker;
  Cause cause = Cause::controller;
};

class IsrChangeLog {
 public:
  explicit IsrChangeLog(LogSink& sink) : sink_(sink) {}

  void add(const TopicPartition& partition, LeaderEpoch epoch, IsrUpdate change, size_t isr_size, Instant now) {
    tick(now);
    if (interval_end_ == Instant::never()) interval_end_ = now + kInterval;
    size_t& line_count = line_counts_[static_cast<size_t>(change.cause)];
    if (line_count == kLinesMax) {
      ++(change.cause == IsrUpdate::Cause::caught_up ? added_count_ : removed_count_);
      return;
    }
    ++line_count;
    report_event(sink_, change.cause == IsrUpdate::Cause::caught_up ? NodeEvent::isr_expanded : NodeEvent::isr_shrunk,
                 {{"partition", partition.text()},
                  {"follower", change.follower.value()},
                  {"why", kReasons[static_cast<size_t>(change.cause)]},
                  {"isr_size", isr_size},
                  {"leader_epoch", epoch.value()}});
  }
  // When an interval has ended, logs how many ISR changes were only counted. No timer is needed, because heartbeats
  // wake the event loop often enough.
  void tick(Instant now) {
    if (now < interval_end_) return;
    if (added_count_ + removed_count_ > 0)
      sink_.info("more ISRs have changed", {{"followers_added", added_count_}, {"followers_removed", removed_count_}});
    interval_end_ = Instant::never();
    line_counts_ = {};
    added_count_ = removed_count_ = 0;
  }

 private:
  static constexpr Duration kInterval = Duration::from_s(10);
  static constexpr size_t kLinesMax = 10;
  // The reasons are indexed by IsrUpdate::Cause.
  static constexpr std::string_view kReasons[] = {"it has caught up", "it has lagged for replica.lag.time.max.ms",
                                                  "it has made no progress for ottla.replica.stall.timeout.ms",
                                                  kRemovedByController};

  LogSink& sink_;
  Instant interval_end_ = Instant::never();
  // The number of lines that each cause has logged in this interval.
  std::array<size_t, std::size(kReasons)> line_counts_{};
  size_t added_count_ = 0;
  size_t removed_count_ = 0;
};

}  // namespace ottla
