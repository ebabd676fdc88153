#include "core/client/consumer/position_epochs.h"

#include <algorithm>

namespace ottla {

void PositionEpochs::seek(OffsetAndEpoch position) { replace_from({position.offset, position.offset, position.epoch}); }

// A position in a gap of a compacted log gets the epoch of the next batch. The epoch before may end inside the gap.
void PositionEpochs::add(const CompletedFetch& fetched) {
  Offset position = fetched.position;
  fetched.for_each_position([&](OffsetAndEpoch next) {
    replace_from({position + 1, next.offset, next.epoch});
    position = next.offset;
  });
}

void PositionEpochs::replace_from(Range range) {
  while (!ranges_.empty() && ranges_.back().first >= range.first) ranges_.pop_back();
  if (!ranges_.empty() && ranges_.back().last >= range.first - 1) {
    Range& before = ranges_.back();
    const bool continues = before.epoch == range.epoch;
    before.last = continues ? range.last : range.first - 1;
    if (continues) return;
  }
  ranges_.push_back(range);
}

void PositionEpochs::forget_below(Offset position) {
  std::erase_if(ranges_, [&](const Range& range) { return range.last < position; });
}

OffsetAndEpoch PositionEpochs::at(Offset position) const {
  const auto range = std::ranges::lower_bound(ranges_, position, {}, &Range::last);
  return {position, range != ranges_.end() && range->first <= position ? range->epoch : kNoLeaderEpoch};
}

}  // namespace ottla
