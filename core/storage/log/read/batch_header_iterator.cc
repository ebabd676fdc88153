#include "core/storage/log/read/batch_header_iterator.h"

#include <algorithm>

#include "core/foundation/base/endian.h"
#include "core/protocol/record/batch_format.h"

namespace ottla {

IoResult<bool> BatchHeaderIterator::next(Header& out) {
  constexpr size_t kWanted = batch_format::kHeaderSize;
  if (position_ >= end_) return false;
  const auto left = static_cast<size_t>(std::min<int64_t>(end_ - position_, kWindow));
  if (left < kWanted) return Failure(IoError(IoError::short_read, IoOperation::read_cached));
  const bool there = position_ >= window_start_ &&
                     position_ - window_start_ + static_cast<int64_t>(kWanted) <= static_cast<int64_t>(window_size_);
  if (!there) {
    const std::span<uint8_t> window(window_.data(), left);
    OTTLA_TRY(const size_t count, may_block_ ? file_.read(position_, window) : file_.read_cached(position_, window));
    if (count < kWanted) return Failure(IoError(IoError::short_read, IoOperation::read_cached));
    window_start_ = position_;
    window_size_ = count;
  }
  const uint8_t* header = window_.data() + (position_ - window_start_);
  const auto length = load_be<int32_t>(header + batch_format::kLength);
  const auto delta = load_be<int32_t>(header + batch_format::kLastOffsetDelta);
  const auto base = load_be<int64_t>(header + batch_format::kBaseOffset);
  const int64_t size = static_cast<int64_t>(batch_format::kLengthEnd) + length;
  if (size < static_cast<int64_t>(batch_format::kHeaderSize) || size > end_ - position_ || delta < 0 || base < 0) {
    return Failure(IoError(IoError::short_read, IoOperation::read_cached));
  }
  out = {.position = position_,
         .size = size,
         .base = Offset(base),
         .last = Offset(base) + delta,
         .attributes = BatchAttributes(load_be<uint16_t>(header + batch_format::kAttributes)),
         .producer = ProducerId(load_be<int64_t>(header + batch_format::kProducerId)),
         .record_count = load_be<int32_t>(header + batch_format::kRecordCount)};
  position_ += size;
  return true;
}

}  // namespace ottla
