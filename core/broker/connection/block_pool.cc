#include "core/broker/connection/block_pool.h"

#include <algorithm>
#include <new>

#include "core/foundation/model/limits/connections.h"

namespace ottla {

struct BlockPool::Block : BytesBlock {
  // The pool pointer is set only while the block is in use.
  std::shared_ptr<Shared> pool;
  Block* next = nullptr;
  size_t size_class = 0;

  static void destroy(Block* block) {
    block->~Block();
    ::operator delete(block);
  }
};

struct BlockPool::FreeList {
  // Any thread may push a released block onto this lock-free list. The event loop always takes the whole list and never
  // pops a single block, so there is no ABA problem.
  std::atomic<Block*> returned{nullptr};
  // Only the event loop accesses this list.
  Block* free = nullptr;
  size_t free_count = 0;
  // This is the lowest value that free_count has had since the last trim().
  size_t min_free_count = 0;
};

struct BlockPool::Shared {
  std::array<FreeList, kSizes.size()> free_lists;
  std::atomic<size_t> kept{0};
  std::atomic<bool> open{true};

  ~Shared() {
    for (FreeList& list : free_lists) {
      reclaim_returned_blocks(list);
      while (list.free != nullptr) drop_free(list);
    }
  }
  void reclaim_returned_blocks(FreeList& list) {
    Block* block = list.returned.exchange(nullptr, std::memory_order_acquire);
    while (block != nullptr) {
      Block* next = block->next;
      block->next = list.free;
      list.free = block;
      ++list.free_count;
      block = next;
    }
  }
  Block* pop_free(FreeList& list) {
    Block* block = list.free;
    list.free = block->next;
    --list.free_count;
    list.min_free_count = std::min(list.min_free_count, list.free_count);
    kept.fetch_sub(kSizes[block->size_class], std::memory_order_relaxed);
    return block;
  }
  void drop_free(FreeList& list) { Block::destroy(pop_free(list)); }

  static void release(BytesBlock* released) {
    auto* block = static_cast<Block*>(released);
    const std::shared_ptr<Shared> pool = std::move(block->pool);
    const size_t size = kSizes[block->size_class];
    if (!pool->open.load(std::memory_order_relaxed) ||
        pool->kept.fetch_add(size, std::memory_order_relaxed) + size > limits::kPooledBlockBytesMax) {
      if (pool->open.load(std::memory_order_relaxed)) pool->kept.fetch_sub(size, std::memory_order_relaxed);
      Block::destroy(block);
      return;
    }
    std::atomic<Block*>& head = pool->free_lists[block->size_class].returned;
    block->next = head.load(std::memory_order_relaxed);
    while (!head.compare_exchange_weak(block->next, block, std::memory_order_release, std::memory_order_relaxed)) {
    }
  }
};

BlockPool::BlockPool() : shared_(std::make_shared<Shared>()) {}
BlockPool::~BlockPool() { shared_->open.store(false, std::memory_order_relaxed); }

BytesBlock* BlockPool::take(size_t size) {
  // Most requested sizes are small, so a linear search is fastest.
  const auto at = std::ranges::find_if(kSizes, [size](size_t block_size) { return size <= block_size; });
  if (at == kSizes.end()) return BytesBlock::allocate(size);
  const auto size_class = static_cast<size_t>(at - kSizes.begin());
  FreeList& list = shared_->free_lists[size_class];
  if (list.free == nullptr) shared_->reclaim_returned_blocks(list);
  Block* block = nullptr;
  if (list.free != nullptr) {
    block = shared_->pop_free(list);
    block->references.store(1, std::memory_order_relaxed);
  } else {
    void* memory = ::operator new(sizeof(Block) + *at);
    block = new (memory) Block;
    block->release = Shared::release;
    block->data = static_cast<uint8_t*>(memory) + sizeof(Block);
    block->capacity = *at;
    block->size_class = size_class;
  }
  block->pool = shared_;
  return block;
}

void BlockPool::trim() {
  for (FreeList& list : shared_->free_lists) {
    shared_->reclaim_returned_blocks(list);
    for (size_t i = std::min(list.min_free_count, list.free_count); i > 0; --i) shared_->drop_free(list);
    list.min_free_count = list.free_count;
  }
}

size_t BlockPool::kept() const { return shared_->kept.load(std::memory_order_relaxed); }

}  // namespace ottla
