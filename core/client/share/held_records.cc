#include "core/client/share/held_records.h"

#include <algorithm>

namespace ottla {
namespace {

void append_merged(std::vector<HeldRecords::Acknowledgement>& all,
                   const HeldRecords::Acknowledgement& acknowledgement) {
  if (!all.empty() && all.back().end == acknowledgement.first && all.back().outcome == acknowledgement.outcome &&
      all.back().reason == acknowledgement.reason) {
    all.back().end = acknowledgement.end;
  } else {
    all.push_back(acknowledgement);
  }
}

}  // namespace

void HeldRecords::add(const Lock& lock) {
  forget(lock.first, lock.end);
  locks_.insert(std::ranges::upper_bound(locks_, lock.first, {}, &Lock::end), lock);
  count_ += lock.end - lock.first;
}

int64_t HeldRecords::remove(Offset first, Offset end, const Outcome* outcome, std::string_view reason) {
  if (first >= end) return 0;
  const int64_t before = count_;
  auto at = std::ranges::upper_bound(locks_, first, {}, &Lock::end);
  while (at != locks_.end() && at->first < end) {
    Lock below = *at;
    below.end = std::max(first, at->first);
    at->first = std::min(end, at->end);
    count_ -= at->first - below.end;
    if (outcome != nullptr) append_merged(acknowledgements_, {below.end, at->first, *outcome, std::string(reason)});
    if (at->first == at->end) at = locks_.erase(at);
    if (below.first < below.end) at = locks_.insert(at, below) + 1;
  }
  return before - count_;
}

void HeldRecords::renew(Instant expires_at) {
  for (Lock& lock : locks_) lock.expires_at = expires_at;
}

bool HeldRecords::contains(Offset offset) const {
  const auto at = std::ranges::upper_bound(locks_, offset, {}, &Lock::end);
  return at != locks_.end() && at->first <= offset;
}

std::vector<HeldRecords::Acknowledgement> HeldRecords::take_acknowledgements() {
  std::ranges::sort(acknowledgements_, {}, &Acknowledgement::first);
  std::vector<Acknowledgement> taken;
  for (Acknowledgement acknowledgement : acknowledgements_) {
    // A record that came again before its acknowledgement left may have two.
    if (!taken.empty()) acknowledgement.first = std::max(acknowledgement.first, taken.back().end);
    if (acknowledgement.first < acknowledgement.end) append_merged(taken, acknowledgement);
  }
  acknowledgements_.clear();
  return taken;
}

}  // namespace ottla
