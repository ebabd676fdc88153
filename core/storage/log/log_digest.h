// Hashes of an offset range of a log, by which replicas are compared (core/broker/health/replica_comparisons.h).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/foundation/model/ids.h"

namespace ottla {

struct DigestRange {
  static constexpr size_t kSliceCount = 64;

  Offset start{0};
  Offset end{0};
  // If `by_key` is set, the hashes cover the newest committed record of each key, which compaction does not change.
  // Otherwise they cover the offsets and the CRC of each batch that begins in the range.
  bool by_key = false;

  [[nodiscard]] int64_t slice_width() const { return (end - start - 1) / static_cast<int64_t>(kSliceCount) + 1; }
  [[nodiscard]] size_t slice_of(Offset offset) const { return static_cast<size_t>((offset - start) / slice_width()); }
  [[nodiscard]] DigestRange slice(size_t index) const {
    const Offset first = start + slice_width() * static_cast<int64_t>(index);
    return {first, end - first > slice_width() ? first + slice_width() : end, by_key};
  }
  friend bool operator==(const DigestRange&, const DigestRange&) = default;
};

struct LogDigest {
  // These bits of a hash sum cover the offsets of all batches, and the CRCs of those that compaction has rewritten. If
  // two replicas agree in them, compaction cannot explain a difference in the other bits.
  static constexpr uint64_t kLayoutBits = 0xffff'ffff'0000'0000;

  // The offset range is divided into slices, each with a sum of its batches' hashes. Hashing by key uses only the first
  // sum.
  std::array<uint64_t, DigestRange::kSliceCount> sums{};
  // Has a bit for each slice of the offset range. It is set if the slice has offsets without a record, or a batch that
  // compaction has rewritten.
  uint64_t compacted_slices = 0;
};

}  // namespace ottla
