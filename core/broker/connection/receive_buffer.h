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

  // The bytes that were received and not taken yet.
  [[nodiscard]] BytesView view() const { return whole_.view().slice(begin_, size()); }
  [[nodiscard]] size_t size() const { return end_ - begin_; }
  [[nodiscard]] size_t capacity() const { return whole_.size(); }
  [[nodiscard]] size_t free_size() const { return whole_.size() - end_; }

  [[nodiscard]] std::span<uint8_t> free_space() const { return {block_->data + end_, free_size()}; }
  void received(size_t size);

  // Drops the first `skip` bytes and takes the next `size`. A frame that is small, or a small part of the block, is
  // copied, so that it does not keep the block. Others are slices.
  Bytes take(size_t skip, size_t size, BlockPool& pool);

  // Moves the bytes into a block of `capacity`, which must leave space for more.
  void move_to(size_t capacity, BlockPool& pool);
  // Moves the bytes into the smallest block that leaves space for more, unless they are in it already.
  void shrink(BlockPool& pool);
  // Gives the block back if it is empty.
  void release_if_empty();
  void clear();

 private:
  BytesBlock* block_ = nullptr;  // the block that whole_ holds
  Bytes whole_;
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace ottla
