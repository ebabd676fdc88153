// Blocks of bytes that are used again, for what connections receive and send. A fresh page costs more than a whole
// small request, so a busy broker must not ask the heap for any.
//
// Only the loop takes blocks. A block comes back when its last slice goes, on any thread, even after the pool is gone.
// There are a few sizes, and the larger ones leave space for a frame's header beside a power of two. A request for more
// than the largest size goes to the heap.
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

  // The capacity of the block that take() returns.
  static size_t capacity_for(size_t size) {
    const auto at = std::ranges::lower_bound(kSizes, size);
    return at == kSizes.end() ? size : *at;
  }
  // A block of at least `size` bytes, with one reference.
  BytesBlock* take(size_t size);
  [[nodiscard]] BytesBuffer buffer(size_t size) { return BytesBuffer::adopt(take(size)); }

  // Returns the blocks to the heap that were not used since the last call. Meant to be called every second or so.
  void trim();
  [[nodiscard]] size_t kept() const;  // bytes that are free

 private:
  struct Block;
  struct FreeList;
  struct Shared;
  std::shared_ptr<Shared> shared_;
};

}  // namespace ottla
