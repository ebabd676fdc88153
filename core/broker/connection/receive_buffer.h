// Receives a connection's bytes in a block of the pool, which is filled from the front. Frames are taken out without
// being moved. A frame that does not fit into the rest of a block is continued in a larger one.
#pragma once

#include <cstdint>
#include <span>

#include "core/broker/connection/block_pool.h"
#include "core/foundation/base/bytes.h"

namespace ottla {

class ReceiveBuffer {
 public:
  ReceiveBuffer() = default;
  ReceiveBuffer(const ReceiveBuffer&) = delete;
  ReceiveBuffer& operator=(const ReceiveBuffer&) = delete;

  // Returns the bytes that have been received and not yet taken.
  [[nodiscard]] BytesView view() const { return whole_.view().slice(begin_, size()); }
  [[nodiscard]] size_t size() const { return end_ - begin_; }
  [[nodiscard]] size_t capacity() const { return whole_.size(); }
  [[nodiscard]] size_t free_size() const { return whole_.size() - end_; }

  [[nodiscard]] std::span<uint8_t> free_space() const { return {block_->data + end_, free_size()}; }
  void received(size_t size);

  // Drops the first `skip` bytes and takes the next `size`. A frame that is small, or fills only a small part of the
  // block, is copied so that it does not keep the block alive. Other frames are returned as slices of the block.
  Bytes take(size_t skip, size_t size, BlockPool& pool);

  // Moves the buffered bytes into a new block. `capacity` must be greater than size().
  void move_to(size_t capacity, BlockPool& pool);
  // Moves the buffered bytes into the smallest block that has room for more, unless they are already in such a block.
  void shrink(BlockPool& pool);
  // Returns the block to the pool if no bytes are buffered.
  void release_if_empty();
  void clear();

 private:
  // This pointer does not own the block. whole_ holds the reference.
  BytesBlock* block_ = nullptr;
  Bytes whole_;
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace ottla
