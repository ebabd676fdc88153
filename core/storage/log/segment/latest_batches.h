// Remembers the file positions of a segment's latest batches. Followers and most consumers read at the end of the log,
// and so need not walk over many batch headers.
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
    // The batches before the oldest entry are unknown, so the offset may lie in one of them.
    if (found == nullptr || segment + found->base > offset) return std::nullopt;
    return found->position;
  }

 private:
  struct Entry {
    uint32_t base;
    uint32_t last;
    uint32_t position;
  };

  // The entries are used as a ring buffer once there are kCount of them.
  std::vector<Entry> entries_;
  size_t oldest_ = 0;
};

}  // namespace ottla
