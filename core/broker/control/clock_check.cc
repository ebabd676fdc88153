#include "core/broker/control/clock_check.h"

#include <algorithm>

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
    // Clock jumps add up, so a second jump may have corrected the first.
    skew_ = exceeds_clock_tolerance(skew_ + jump) ? skew_ + jump : Duration();
    jumped_at_ = now;
    correction_ = Duration();
    outvoted_since_ = Instant::never();
  } else if (has_jumped() && now - jumped_at_ >= kJumpDistrust) {
    skew_ = Duration();
  }
}

// The clock is corrected only after a majority has disagreed with it for a while. When all clocks jump together, the
// first broker to report would otherwise be corrected to the others' old time. The correction stays when the majority
// is lost, because nodes restart. Small changes of the skew are ignored, because they come from delayed heartbeats.
void ClockCheck::update_correction(const ClockComparison& comparison) {
  constexpr Duration kConfirmationTime = Duration::from_s(3);
  outvoted_since_ = comparison.is_outvoted ? std::min(outvoted_since_, now_) : Instant::never();
  if (comparison.skew == Duration()) correction_ = Duration();
  if (!comparison.is_outvoted || now_ - outvoted_since_ < kConfirmationTime) return;
  if (exceeds_clock_tolerance(comparison.skew - correction_)) correction_ = comparison.skew;
}

void ClockCheck::await_comparison() {
  if (!is_compared_) awaited_until_ = now_ + kFirstComparisonWait;
}

void ClockCheck::on_comparison(const ClockComparison& comparison, Instant sent_at) {
  if (!comparison.is_decided || (jumped_at_ != Instant::never() && sent_at < jumped_at_)) return;
  is_compared_ = true;
  awaited_until_ = Instant();
  update_correction(comparison);
  jumped_at_ = Instant::never();
  skew_ = comparison.skew;
}

}  // namespace ottla
