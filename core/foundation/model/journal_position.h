// How far the partitions of a data directory have come. Brokers report it, and the controller records it. A directory
// whose position is behind the record is an older copy (docs/internals/gray-failures.md).
#pragma once

#include <compare>
#include <cstdint>

#include "core/foundation/base/uuid.h"

namespace ottla {

// The last durable frame of the journal that a registered broker has written for a partition.
struct JournalPosition {
  int64_t broker_epoch = -1;  // -1: there is no such frame
  uint64_t frame = 0;

  friend auto operator<=>(const JournalPosition&, const JournalPosition&) = default;
};

struct DirectoryPosition {
  Uuid directory;
  JournalPosition position;

  friend bool operator==(const DirectoryPosition&, const DirectoryPosition&) = default;
};

}  // namespace ottla
