#include "core/client/records_in_hand.h"

#include <algorithm>

namespace ottla {

void UnackedRecords::add(std::span<const int64_t> offsets, Offset next) {
  left_.insert(left_.end(), offsets.begin(), offsets.end());
  next_ = std::max(next_, next);
}

void UnackedRecords::finish(Offset one) {
  if (!std::ranges::binary_search(left_, one.value())) return;
  finished_.insert(one.value());
  settle();
}

void UnackedRecords::finish_below(Offset end) {
  while (!left_.empty() && left_.front() < end.value()) {
    finished_.erase(left_.front());
    left_.pop_front();
  }
  settle();
}

void UnackedRecords::go_to(Offset next) {
  while (!left_.empty() && left_.back() >= next.value()) {
    finished_.erase(left_.back());
    left_.pop_back();
  }
  next_ = next;
}

void UnackedRecords::settle() {
  while (!left_.empty() && finished_.erase(left_.front()) > 0) left_.pop_front();
}

}  // namespace ottla
