// A pool of reusable blocks for the bytes that connections receive and send. Touching a fresh page costs more than
// serving a small request, so a busy broker must not allocate these blocks from the heap.
//
// Only the event loop takes blocks. A block is returned when its last slice is destroyed, which may happen on any
// thread and even after the pool is gone. The pool has a few block sizes, and the larger ones fit a power of two plus a
// frame header. Anything above the largest size is allocated from the heap.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <memory>

#include "core/foundation/base/bytes.h"

namespace ottla {

class BlockPool {
 public:
  static constexpr std::array<size_t, 7> kSizes = {size_t{4} << 10,   size_t{16} << 10,  size_t{64} << 10,
                                                   size_t{144} << 10, size_t{288} << 10, size_t{576} << 10,
                                                   size_t{1152} << 10};

  BlockPool();
  ~BlockPool();
  BlockPool(const BlockPool&) = delete;
  BlockPool& operator=(const BlockPool&) = delete;

  // Returns the capacity of the block that take() would return for `size`.
  static size_t capacity_for(size_t size) {
    const auto at = std::ranges::lower_bound(kSizes, size);
    return at == kSizes.end() ? size : *at;
  }
  // Returns a block of at least `size` bytes, with a reference count of 1.
  BytesBlock* take(size_t size);
  [[nodiscard]] BytesBuffer buffer(size_t size) { return BytesBuffer::adopt(take(size)); }

  // Frees the blocks that have not been used since the last call. Call this about once a second.
  void trim();
  // Returns the total size of the unused blocks in the pool, in bytes.
  [[nodiscard]] size_t kept() const;

 private:
  struct Block;
  struct FreeList;
  struct Shared;
  std::shared_ptr<Shared> shared_;
};

}  // namespace ottla
