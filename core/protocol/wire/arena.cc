#include "core/protocol/wire/arena.h"

#include <new>

#include "core/foundation/model/limits/wire.h"

namespace ottla::wire {

void Arena::add_block(size_t at_least) {
  const size_t doubled = blocks_ == nullptr ? kBlockSizeMin : std::min(blocks_->size * 2, kBlockSizeMax);
  const size_t size = std::max(at_least, doubled);
  auto* block = new (::operator new(sizeof(Block) + size)) Block{blocks_, size};
  memory_.charge(size);
  blocks_ = block;
  at_ = block->bytes();
  end_ = at_ + size;
}

void Arena::free_blocks(Block* block) {
  while (block != nullptr) {
    Block* next = block->next;
    memory_.release(block->size);
    ::operator delete(block);
    block = next;
  }
}

void Arena::reset() {
  if (blocks_ == nullptr) return;
  // A block that is kept is larger than all earlier ones together. So next time, the same message fits it alone.
  free_blocks(blocks_->next);
  blocks_->next = nullptr;
  if (blocks_->size > limits::kArenaRetainedMax) {
    free_blocks(blocks_);
    blocks_ = nullptr;
    at_ = end_ = nullptr;
    return;
  }
  at_ = blocks_->bytes();
}

}  // namespace ottla::wire
