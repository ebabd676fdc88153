// Memory for one message at a time: for a decoded frame beside its bytes, or for the response that a handler builds.
// Single pieces are never freed. reset() frees everything at once and runs no destructors.
//
// The arena itself has no limit, and allocate() never fails. decode() keeps a budget of its own for each frame
// (limits/wire.h), and a builder knows how much it builds. An arena that is reused allocates nothing in steady state.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <type_traits>

#include "core/foundation/base/memory_account.h"
#include "core/protocol/wire/types.h"

namespace ottla::wire {

class Arena {
 public:
  static constexpr size_t kAlignment = 8;  // enough for every type of types.h
  static constexpr size_t kBlockSizeMin = 4096;
  static constexpr size_t kBlockSizeMax = size_t{1} << 20;  // unless one piece is larger

  Arena() = default;
  // The account outlives the arena, and is charged for its blocks.
  explicit Arena(MemoryAccount& account) : memory_(&account) {}
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;
  ~Arena() { free_blocks(blocks_); }

  // Returns `size` bytes, aligned for any member and not initialised.
  void* allocate(size_t size) {
    const size_t rounded =
        (size + kAlignment - 1) & ~(kAlignment - 1);  // fits where `size` does, as blocks are aligned
    if (size > static_cast<size_t>(end_ - at_)) [[unlikely]]
      add_block(rounded);
    void* taken = at_;
    at_ += rounded;
    return taken;
  }
  // Returns `count` structs or numbers with their defaults. Fill the span first, and assign it to an Array then.
  template <class T>
  std::span<T> array(size_t count) {
    static_assert(std::is_trivially_copyable_v<T> && alignof(T) <= kAlignment);
    T* first = static_cast<T*>(allocate(count * sizeof(T)));
    std::uninitialized_value_construct_n(first, count);
    return {first, count};
  }
  // Returns a shallow copy of the values in a container.
  template <class Values>
  auto copy_array(const Values& values) {
    const auto copied = array<std::remove_cvref_t<decltype(*values.begin())>>(values.size());
    std::copy(values.begin(), values.end(), copied.begin());
    return copied;
  }
  // For a Nullable struct.
  template <class T>
  T* make(const T& value = {}) {
    T* made = array<T>(1).data();
    *made = value;
    return made;
  }
  // For an Array with one element.
  template <class T>
  std::span<T> single(const T& value = {}) {
    return {make(value), 1};
  }
  String copy(std::string_view text) {
    char* to = static_cast<char*>(allocate(text.size()));
    std::copy(text.begin(), text.end(), to);
    return std::string_view(to, text.size());
  }

  // Invalidates everything that was allocated. Keeps up to limits::kArenaRetainedMax bytes for the next message.
  void reset();
  // The number of bytes that the arena has allocated.
  [[nodiscard]] size_t capacity() const { return memory_.size(); }

 private:
  struct Block {
    Block* next;
    // The number of bytes that follow this header.
    size_t size;
    std::byte* bytes() { return reinterpret_cast<std::byte*>(this + 1); }
  };
  static_assert(sizeof(Block) % kAlignment == 0);

  void add_block(size_t at_least);
  void free_blocks(Block* block);

  std::byte* at_ = nullptr;
  std::byte* end_ = nullptr;
  Block* blocks_ = nullptr;  // newest first
  MemoryAccount memory_;
};

}  // namespace ottla::wire
