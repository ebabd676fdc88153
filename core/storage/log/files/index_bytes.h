// The bytes that Kafka's two memory-mapped indexes have in common. Both have entries of one size. While their segment
// is active, zeros follow up to the size that segment.index.bytes gives.
#pragma once

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/limits.h"
#include "core/storage/log/log_error.h"

namespace ottla {

// The number of entries without those of zeros at the end. A real entry of zeros would say no more than an empty index
// does (the segment's base is at position 0, and no time is known), so nothing is lost by dropping it.
inline FormatResult<size_t> index_entry_count(BytesView bytes, size_t entry_size) {
  if (bytes.size() > limits::kIndexFileSizeMax) return Failure(FormatError::too_large);
  if (bytes.size() % entry_size != 0) return Failure(FormatError::size_mismatch);
  size_t size = bytes.size();
  while (size > 0 && bytes[size - 1] == 0) --size;
  return (size + entry_size - 1) / entry_size;
}

}  // namespace ottla
