// Finds offsets by timestamps: Kafka's <base>.timeindex. An entry (timestamp, offset) says that `timestamp` is the
// largest timestamp of all records up to `offset`, and occurs in the batch that ends at `offset`. Timestamps and
// offsets both rise strictly.
//
// In the file an entry takes 12 bytes, big-endian: int64 timestamp, int32 offset minus base.
#pragma once

#include <cstdint>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_error.h"

namespace ottla {

struct TimeEntry {
  Timestamp timestamp = Timestamp::none();
  Offset offset;

  friend bool operator==(const TimeEntry&, const TimeEntry&) = default;
};

class TimeIndex {
 public:
  static constexpr size_t kEntrySize = 12;

  explicit TimeIndex(Offset base) : base_(base) {}

  // Appends an entry only if both its timestamp and its offset are above those of the last entry. A record with an
  // out-of-order timestamp is found by scanning forward.
  void append_if_later(Timestamp largest, Offset offset);

  // Returns the last entry whose timestamp is below `timestamp`, or {none, base} if there is none. The first record at
  // or after `timestamp` has a higher offset than that entry.
  [[nodiscard]] TimeEntry before(Timestamp timestamp) const;
  // Returns the last entry whose offset is below `end`, or {none, base} if there is none.
  [[nodiscard]] TimeEntry below(Offset end) const;
  // Returns the last entry, or {none, base} if the index is empty.
  [[nodiscard]] TimeEntry last() const;

  // Drops the entries whose offset is at or above `end`.
  void truncate(Offset end);

  [[nodiscard]] Offset base() const { return base_; }
  [[nodiscard]] size_t count() const { return entries_.size(); }
  [[nodiscard]] TimeEntry at(size_t index) const;
  [[nodiscard]] size_t encoded_size() const { return entries_.size() * kEntrySize; }
  void encode(BytesBuffer& out) const;
  // `log_end` is the segment's end: an offset at or above it is rejected as beyond_log. A tail of zeros is dropped as
  // in OffsetIndex.
  static FormatResult<TimeIndex> decode(Offset base, Offset log_end, BytesView bytes);

 private:
  struct Entry {
    int64_t timestamp_ms;
    uint32_t relative_offset;
  };
  Offset base_;
  std::vector<Entry> entries_;
};

}  // namespace ottla
