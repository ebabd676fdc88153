#include "core/foundation/model/time_advances.h"

#include <algorithm>

#include "core/foundation/model/limits/local_clusters.h"

namespace ottla {

template <class Point>
void AddedAges<Point>::add(Point end, Duration amount) {
  if (steps_.empty() || steps_.back().end < end) steps_.push_back({end, total_ms_});
  total_ms_ += amount.ms();
}

template <class Point>
Duration AddedAges<Point>::at(Point point) const {
  const auto first =
      std::partition_point(steps_.begin(), steps_.end(), [&](const Step& step) { return step.end <= point; });
  if (first == steps_.end()) return {};
  return Duration::from_ms(std::min(total_ms_ - first->total_before_ms, limits::kAddedAgeMsMax));
}

template class AddedAges<RecordPosition>;
template class AddedAges<Timestamp>;

void TimeAdvances::advance(Duration amount, Timestamp now, const std::map<Partition, RecordPosition>& ends) {
  ++count_;
  stamps_.add(now + Duration::from_ms(1), amount);
  std::erase_if(partitions_, [&](const auto& known) { return !ends.contains(known.first); });
  for (const auto& [partition, end] : ends) partitions_[partition].add(end, amount);
}

const RecordAges* TimeAdvances::find(const Partition& partition) const {
  const auto found = partitions_.find(partition);
  return found == partitions_.end() ? nullptr : &found->second;
}

}  // namespace ottla
