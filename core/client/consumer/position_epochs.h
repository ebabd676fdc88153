// The leader epochs of a consumer's recent positions in one partition. The caller acknowledges and commits plain
// offsets, and the consumer adds their epochs from here.
#pragma once

#include <vector>

#include "core/client/consumer/fetcher.h"
#include "core/client/offset_and_epoch.h"

namespace ottla {

class PositionEpochs {
 public:
  // Forgets the positions from this one on, and adds it.
  void seek(OffsetAndEpoch position);
  // Replaces all positions beyond the fetch offset.
  void add(const CompletedFetch& fetched);
  void forget_below(Offset position);
  // Without an epoch if that is not known.
  [[nodiscard]] OffsetAndEpoch at(Offset position) const;

 private:
  struct Range {
    Offset first;
    Offset last;
    LeaderEpoch epoch;
  };
  void replace_from(Range range);

  std::vector<Range> ranges_;  // in order
};

}  // namespace ottla
