// Where the latest batches of a segment begin. Followers and most consumers read at the end of the log, and need not
// walk over many batch headers for that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/foundation/model/ids.h"

namespace ottla {

class LatestBatches {
 public:
  static constexpr size_t kCount = 16;

  // `segment` is the segment's base. Relative offsets and positions in a segment fit into 32 bits.
  void add(Offset segment, Offset base, Offset last, int64_t position) {
    const Entry entry{.base = static_cast<uint32_t>(base - segment),
                      .last = static_cast<uint32_t>(last - segment),
                      .position = static_cast<uint32_t>(position)};
    if (entries_.size() < kCount) {
      entries_.push_back(entry);
    } else {
      entries_[oldest_] = entry;
      oldest_ = (oldest_ + 1) % kCount;
    }
  }

  // Returns the position of the batch that holds `offset`, or of the first batch after it. Returns nothing if there is
  // no such batch among the latest ones.
  [[nodiscard]] std::optional<int64_t> find(Offset segment, Offset offset) const {
    const Entry* found = nullptr;
    for (size_t i = entries_.size(); i > 0; --i) {
      const Entry& entry = entries_[(oldest_ + i - 1) % kCount];
      if (segment + entry.last < offset)
        return found == nullptr ? std::nullopt : std::optional<int64_t>(found->position);
      found = &entry;
    }
    // What comes before the oldest one is unknown.
    if (found == nullptr || segment + found->base > offset) return std::nullopt;
    return found->position;
  }

 private:
  struct Entry {
    uint32_t base;
    uint32_t last;
    uint32_t position;
  };

  std::vector<Entry> entries_;  // a ring once it is full
  size_t oldest_ = 0;
};

}  // namespace ottla
