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
    int64_t size = 0;  // of the batch
    Offset base;
    Offset last;
    BatchAttributes attributes{0};
    ProducerId producer = kNoProducer;
    int32_t record_count = 0;
  };

  // Walks [position, end). It waits for the device only if `may_block`.
  BatchHeaderIterator(const File& file, int64_t position, int64_t end, bool may_block)
      : file_(file), position_(position), end_(end), may_block_(may_block) {}

  // Puts the next batch's header into `out`; false at the end. Fails with would_block when the bytes are not in memory,
  // and with short_read when the header is damaged.
  IoResult<bool> next(Header& out);

 private:
  static constexpr size_t kWindow = 4096;

  const File& file_;
  int64_t position_;
  int64_t end_;
  bool may_block_;
  int64_t window_start_ = 0;
  size_t window_size_ = 0;
  std::array<uint8_t, kWindow> window_;  // not initialised, because it is filled before it is used
};

}  // namespace ottla
