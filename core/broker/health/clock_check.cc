#include "core/broker/health/clock_check.h"

#include <utility>

namespace ottla {
namespace {

constexpr Duration kFirstComparisonWait = Duration::from_s(10);
constexpr Duration kJumpDistrust = Duration::from_s(3600);

}  // namespace

void ClockCheck::tick(Instant now, Timestamp wall) {
  const Duration jump = wall_ == Timestamp::none() ? Duration() : (wall - wall_) - (now - now_);
  now_ = now;
  wall_ = wall;
  if (exceeds_clock_tolerance(jump)) {
    // A second jump may have put the clock right.
    skew_ = exceeds_clock_tolerance(skew_ + jump) ? skew_ + jump : Duration();
    jumped_at_ = now;
    correction_ = Duration();
    if (skew_ == Duration()) return sink_.info("the clock is right again");
    sink_.warn("the clock has jumped, so nothing is deleted by time for an hour, or until most other nodes confirm it",
               {{"seconds", jump.s()}});
  } else if (has_jumped() && now - jumped_at_ >= kJumpDistrust) {
    skew_ = Duration();
    sink_.info("trusts the clock again, an hour after its jump");
  }
}

void ClockCheck::await_comparison() {
  if (!is_compared_) awaited_until_ = now_ + kFirstComparisonWait;
}

void ClockCheck::on_comparison(const ClockComparison& comparison, Instant sent_at) {
  if (!comparison.is_decided || (jumped_at_ != Instant::never() && sent_at < jumped_at_)) return;
  is_compared_ = true;
  awaited_until_ = Instant();
  // Each comparison differs by the delays of the heartbeats, and the time must not go back and forth with them.
  const Duration wanted = comparison.is_outvoted ? comparison.skew : Duration();
  if (!comparison.is_outvoted || exceeds_clock_tolerance(wanted - correction_)) correction_ = wanted;
  const bool had_jumped = has_jumped();
  jumped_at_ = Instant::never();
  const bool was_wrong = std::exchange(skew_, comparison.skew) != Duration();
  if (skew_ == Duration() && was_wrong) sink_.info("the clock agrees with those of the other nodes");
  if (skew_ != Duration() && (!was_wrong || had_jumped)) {
    sink_.error("the clock differs from those of the other nodes, so this node deletes nothing by time",
                {{"seconds_ahead", skew_.s()}});
  }
}

}  // namespace ottla
