// A consumer's position in a partition, as it is fetched and committed.
#pragma once

#include "core/foundation/model/ids.h"

namespace ottla {

struct OffsetAndEpoch {
  // The offset of the next record to read.
  Offset offset{-1};
  // The leader epoch of the record before it, or a later one. A log in which this epoch ends below the offset was
  // truncated (KIP-320). A position without an epoch is not validated.
  LeaderEpoch epoch = kNoLeaderEpoch;
  friend bool operator==(const OffsetAndEpoch&, const OffsetAndEpoch&) = default;
};

}  // namespace ottla
