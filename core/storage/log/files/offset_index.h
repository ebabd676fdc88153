// Finds a batch's position in a segment's file by its offset: Kafka's <base>.index. The index is sparse and has an
// entry about every index.interval.bytes.
//
// An entry has the last offset of a batch and the position at which that batch starts. So the batch that holds an
// offset starts at or after the position of floor(offset), never before.
//
// The index is in memory while its segment is active or was read lately. In the file an entry takes 8 bytes,
// big-endian: int32 offset minus base, int32 position (docs/internals/log-format.md).
#pragma once

#include <cstdint>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_error.h"

namespace ottla {

struct IndexEntry {
  Offset offset;
  int64_t position = 0;

  friend bool operator==(const IndexEntry&, const IndexEntry&) = default;
};

class OffsetIndex {
 public:
  static constexpr size_t kEntrySize = 8;

  explicit OffsetIndex(Offset base) : base_(base) {}

  // Offsets and positions must rise strictly. The relative offset and the position must fit into int32, which holds
  // because the segment rolls before they overflow.
  void append(Offset last_offset_of_batch, int64_t batch_position);

  // Returns the last entry whose offset is at or below `offset`, or {base, 0} if there is none.
  [[nodiscard]] IndexEntry floor(Offset offset) const;
  // Returns the last entry whose position is at or below `position`, or {base, 0} if there is none.
  [[nodiscard]] IndexEntry floor_position(int64_t position) const;

  // Drops entries of batches that start at or after `position`.
  void truncate(int64_t position);

  [[nodiscard]] Offset base() const { return base_; }
  [[nodiscard]] size_t count() const { return entries_.size(); }
  [[nodiscard]] IndexEntry at(size_t index) const;
  [[nodiscard]] size_t encoded_size() const { return entries_.size() * kEntrySize; }
  void encode(BytesBuffer& out) const;
  // `log_size` is the segment's size: an entry at or above it is rejected as beyond_log. The tail of zeros that Kafka
  // preallocates is dropped.
  static FormatResult<OffsetIndex> decode(Offset base, int64_t log_size, BytesView bytes);

 private:
  struct Entry {
    uint32_t relative_offset;
    uint32_t position;
  };
  Offset base_;
  std::vector<Entry> entries_;
};

}  // namespace ottla
