#include "core/protocol/record/batch_view.h"

#include "core/foundation/base/crc32c.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {

using batch_format::kAttributes;
using batch_format::kHeaderSize;
using batch_format::kLegacyLengthMin;
using batch_format::kLength;
using batch_format::kLengthEnd;
using batch_format::kMagic;
using batch_format::kMagicV2;

Result<BatchView, BatchError> BatchView::first_of(BytesView bytes) {
  if (bytes.size() < kLengthEnd) return Failure(BatchErrorKind::truncated);
  const auto length = load_be<int32_t>(bytes.data() + kLength);
  if (length < kLegacyLengthMin) return Failure(BatchErrorKind::size_too_small);
  if (bytes.size() <= kMagic) return Failure(BatchErrorKind::truncated);

  // All versions have the magic in the same place, so an old batch can be told from damage.
  const auto magic = static_cast<int8_t>(bytes[kMagic]);
  if (magic == 0 || magic == 1) return Failure(BatchErrorKind::legacy_format);
  if (magic != kMagicV2) return Failure(BatchErrorKind::unknown_magic);

  const size_t size = kLengthEnd + static_cast<size_t>(length);
  if (size < kHeaderSize) return Failure(BatchErrorKind::size_too_small);
  if (size > limits::kBatchSizeMax) return Failure(BatchErrorKind::size_too_large);
  if (size > bytes.size()) return Failure(BatchErrorKind::truncated);

  const BatchView batch(bytes.first(size));
  const bool known = batch.attributes().has_known_compression();
  if (!known || batch.attributes().has_reserved_bits()) {
    // A producer resends a batch that was damaged on the way, and gives up on one that is refused for good. Only the
    // checksum tells which of the two an unknown attribute is.
    if (!batch.crc_matches()) return Failure(BatchErrorKind::crc_mismatch);
    return Failure(known ? BatchErrorKind::reserved_attributes : BatchErrorKind::unknown_compression);
  }
  return batch;
}

Result<BatchView, BatchError> BatchView::only(BytesView bytes) {
  OTTLA_TRY(const BatchView batch, first_of(bytes));
  if (batch.size() != bytes.size()) return Failure(BatchErrorKind::trailing_bytes);
  return batch;
}

bool BatchView::crc_matches() const { return crc32c(bytes_.from(kAttributes)) == crc(); }

}  // namespace ottla
