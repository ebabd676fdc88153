// The aborted transactions whose abort markers lie in a segment: Kafka's <base>.txnindex. Readers of committed data get
// the list and skip those records themselves.
//
// In the file an entry takes 34 bytes, big-endian: int16 version 0, int64 producer id, first offset, last offset (the
// marker's), and the last stable offset at the time of the marker.
#pragma once

#include <cstdint>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_error.h"

namespace ottla {

struct AbortedTransaction {
  ProducerId producer_id = kNoProducer;
  Offset first_offset;
  // The last offset is that of the abort marker.
  Offset last_offset;
  Offset last_stable_offset;

  friend bool operator==(const AbortedTransaction&, const AbortedTransaction&) = default;
};

class AbortedIndex {
 public:
  static constexpr size_t kEntrySize = 34;

  // Each entry must have a higher last offset than the entry before it.
  void append(const AbortedTransaction& aborted);

  // Adds the transactions that overlap [start, end) to `out`. Returns true if no later segment can hold more of them,
  // because an entry here has a last stable offset at or above `end`.
  bool collect(Offset start, Offset end, std::vector<AbortedTransaction>& out) const;

  // Drops the entries whose abort marker is at or above `end`.
  void truncate(Offset end);

  [[nodiscard]] size_t count() const { return entries_.size(); }
  [[nodiscard]] const AbortedTransaction& at(size_t index) const { return entries_[index]; }
  [[nodiscard]] size_t encoded_size() const { return entries_.size() * kEntrySize; }
  void encode(BytesBuffer& out) const;
  // An entry whose marker is at or above `log_end` is rejected as beyond_log. A transaction may have begun in an
  // earlier segment.
  static FormatResult<AbortedIndex> decode(Offset base, Offset log_end, BytesView bytes);

 private:
  std::vector<AbortedTransaction> entries_;
};

}  // namespace ottla
