// Helpers for the layout that Kafka's offset index and time index share. Both have entries of a fixed size. While their
// segment is active, Kafka pads them with zeros up to segment.index.bytes.
#pragma once

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/limits/log.h"
#include "core/storage/log/log_error.h"

namespace ottla {

// Returns the number of index entries, without the all-zero entries at the end. A real all-zero entry would say no more
// than an empty index does (the segment's base is at position 0, and no time is known), so nothing is lost by dropping
// it.
inline FormatResult<size_t> index_entry_count(BytesView bytes, size_t entry_size) {
  if (bytes.size() > limits::kIndexFileSizeMax) return Failure(FormatError::too_large);
  if (bytes.size() % entry_size != 0) return Failure(FormatError::size_mismatch);
  size_t size = bytes.size();
  while (size > 0 && bytes[size - 1] == 0) --size;
  return (size + entry_size - 1) / entry_size;
}

}  // namespace ottla
