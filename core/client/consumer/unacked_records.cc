#include "core/client/consumer/unacked_records.h"

#include <algorithm>

namespace ottla {

void UnackedRecords::add(std::span<const int64_t> offsets, Offset next) {
  delivered_.insert(delivered_.end(), offsets.begin(), offsets.end());
  next_ = std::max(next_, next);
}

void UnackedRecords::ack(Offset offset) {
  if (!std::ranges::binary_search(delivered_, offset.value())) return;
  acked_.insert(offset.value());
  drop_acked_prefix();
}

void UnackedRecords::ack_below(Offset end) {
  while (!delivered_.empty() && delivered_.front() < end.value()) {
    acked_.erase(delivered_.front());
    delivered_.pop_front();
  }
  drop_acked_prefix();
}

void UnackedRecords::seek(Offset next) {
  while (!delivered_.empty() && delivered_.back() >= next.value()) {
    acked_.erase(delivered_.back());
    delivered_.pop_back();
  }
  next_ = next;
}

std::optional<Offset> UnackedRecords::first_from(Offset offset) const {
  const auto first = std::find_if(std::ranges::lower_bound(delivered_, offset.value()), delivered_.end(),
                                  [this](int64_t delivered) { return !acked_.contains(delivered); });
  return first == delivered_.end() ? std::nullopt : std::optional(Offset(*first));
}

void UnackedRecords::drop_acked_prefix() {
  while (!delivered_.empty() && acked_.erase(delivered_.front()) > 0) delivered_.pop_front();
}

}  // namespace ottla
