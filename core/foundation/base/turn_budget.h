// Limits the work that one module does in one turn of the loop, so that no turn grows with the size of the cluster.
//
//   budget_.renew();                                           // in tick()
//   while (!queue_.empty() && budget_.has_left()) { budget_.spend(kCostOfOne); ... }
//   if (!queue_.empty()) return now_;                          // in next_deadline(): the next turn continues
//
// Work is counted and not timed, so that a simulation replays. One unit stands for about a microsecond of processor
// time. Each module has a budget of its own, so that one kind of work cannot starve another. A budget is checked before
// a piece of work and charged after it, so every turn makes progress, however small the limit is.
#pragma once

#include <cstdint>

namespace ottla {

// About a dozen budgets may be used up in one turn, and a unit takes longer when its memory is not in the cache.
inline constexpr int64_t kTurnWorkDefault = 1'500;

class TurnBudget {
 public:
  explicit TurnBudget(int64_t work_max = kTurnWorkDefault) : work_max_(work_max) {}

  void renew() { spent_ = 0; }
  void spend(int64_t work) { spent_ += work; }
  [[nodiscard]] bool has_left() const { return spent_ < work_max_; }
  [[nodiscard]] int64_t spent() const { return spent_; }  // since renew(); may be above the limit

 private:
  int64_t work_max_;
  int64_t spent_ = 0;
};

}  // namespace ottla
