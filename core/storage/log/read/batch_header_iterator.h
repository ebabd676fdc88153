// Steps through a file from batch header to batch header, reading a few KiB at a time. The loop uses it to get from an
// entry of the sparse index to the exact position of a batch. The bytes were verified before.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "core/foundation/io/file.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_format.h"

namespace ottla {

class BatchHeaderIterator {
 public:
  struct Header {
    int64_t position = 0;
    int64_t size = 0;
    Offset base;
    Offset last;
    BatchAttributes attributes{0};
    ProducerId producer = kNoProducer;
    int32_t record_count = 0;
  };

  // Iterates over the batches in [position, end). The iterator waits for the disk only if `may_block` is set.
  BatchHeaderIterator(const File& file, int64_t position, int64_t end, bool may_block)
      : file_(file), position_(position), end_(end), may_block_(may_block) {}

  // Puts the next batch's header into `out`, or returns false at the end. Fails with would_block if the bytes are not
  // in memory, and with short_read if the header is damaged.
  IoResult<bool> next(Header& out);

 private:
  static constexpr size_t kWindow = 4096;

  const File& file_;
  int64_t position_;
  int64_t end_;
  bool may_block_;
  int64_t window_start_ = 0;
  size_t window_size_ = 0;
  // The buffer is not initialised, because it is filled before it is used.
  std::array<uint8_t, kWindow> window_;
};

}  // namespace ottla
