#include "core/coordinators/share/truncation.h"

#include <algorithm>

namespace ottla {

std::vector<ShareSnapshot::Epoch> epochs_below(Offset next, const LeaderEpochs& log) {
  std::vector<ShareSnapshot::Epoch> epochs;
  auto line = std::ranges::lower_bound(log.lines(), next, {}, &EpochStart::start_offset);
  while (line != log.lines().begin() && epochs.size() < ShareSnapshot::kEpochsMax) {
    --line;
    epochs.push_back({line->epoch, line->start_offset});
  }
  return epochs;
}

// Two logs that have the same epoch are equal up to where it ends in either.
Offset divergence_offset(const ShareSnapshot& snapshot, const LeaderEpochs& log) {
  const auto end_of = [&](LeaderEpoch epoch) {
    const auto later = std::ranges::upper_bound(log.lines(), epoch, {}, &EpochStart::epoch);
    return later == log.lines().end() ? snapshot.next : later->start_offset;
  };
  const auto has = [&](LeaderEpoch epoch) {
    return std::ranges::binary_search(log.lines(), epoch, {}, &EpochStart::epoch);
  };
  Offset end = std::min(snapshot.next, end_of(snapshot.leader_epoch));
  if (has(snapshot.leader_epoch)) return end;
  for (const auto& [epoch, start] : snapshot.epochs) {
    end = std::min(end, end_of(epoch));
    if (has(epoch)) break;
    end = std::min(end, start);
  }
  return end;
}

}  // namespace ottla
