// The memory for reading compressed batches, kept from one batch to the next: the codecs' contexts and one buffer. Each
// loop and each job owns one, and lends it to one check or iterator at a time.
#pragma once

#include <array>
#include <memory>

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/record/compression.h"

namespace ottla {

class DecompressionScratch {
 public:
  DecompressionScratch() = default;
  // A batch for which the codec needs more memory is uncompressed_too_large.
  explicit DecompressionScratch(size_t codec_size_max) : codec_size_max_(codec_size_max) {}
  DecompressionScratch(const DecompressionScratch&) = delete;
  DecompressionScratch& operator=(const DecompressionScratch&) = delete;

 private:
  friend class RecordWindow;

  std::array<std::unique_ptr<Decompressor>, kCompressionTypeCount> decompressors_;  // each is made at its first use
  BytesBuffer buffer_;
  size_t codec_size_max_ = limits::kBatchUncompressedSizeMax;
  bool lent_ = false;
};

}  // namespace ottla
