#include "core/broker/shares/dead_reasons.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limits/shares.h"

namespace ottla {
namespace {

// Calls visit(FailureReason) for each range of dead records within the reason's offsets.
template <class Visit>
void for_each_dead_part(const SharePartition& state, const FailureReason& reason, Visit visit) {
  const auto ranges = state.ranges();
  auto range = std::ranges::upper_bound(ranges, reason.first, {}, &SharePartition::Range::end);
  for (; range != ranges.end() && range->first < reason.end; ++range) {
    if (range->status.state != SharePartition::State::dead) continue;
    visit(FailureReason{std::max(range->first, reason.first), std::min(range->end, reason.end), reason.text});
  }
}

}  // namespace

void DeadReasons::keep(const SharePartition& state, const FailureReason& reason) {
  for_each_dead_part(state, reason, [this](FailureReason part) { add(std::move(part)); });
}

void DeadReasons::add(FailureReason reason) {
  if (size_ + reason.text.size() > limits::kPartitionDeadReasonsSizeMax ||
      node_size_ + reason.text.size() > limits::kDeadReasonsSizeMax) {
    std::string().swap(reason.text);
  }
  const Offset end = reason.end;
  const auto [at, is_new] = reasons_.try_emplace(end, std::move(reason));
  if (!is_new) return;
  size_ += at->second.text.size();
  node_size_ += at->second.text.size();
}

void DeadReasons::prune(const SharePartition& state) {
  node_size_ -= std::exchange(size_, 0);
  for (const auto& [end, reason] : std::exchange(reasons_, {})) keep(state, reason);
}

void DeadReasons::clear() {
  node_size_ -= std::exchange(size_, 0);
  reasons_.clear();
}

FailureReasons DeadReasons::for_letters(const SharePartition& state) const {
  using Ending = SharePartition::Ending;
  FailureReasons all = reasons_;
  for (auto& [end, reason] : all) {
    if (reason.text.empty()) reason.text = "the broker had no memory left for the reason";
  }
  for (const auto& [first, end, status] : state.ranges()) {
    if (status.ending == Ending::lock_expired) all[end] = {first, end, "its lock expired"};
    if (status.ending == Ending::session_ended) all[end] = {first, end, "its worker went away"};
  }
  return all;
}

}  // namespace ottla
