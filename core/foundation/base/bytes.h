// Bytes in three forms:
//
//   BytesView       borrowed bytes: valid for the call, or as long as their owner says
//   Bytes           a slice of a shared, immutable block; copying it copies a pointer and counts a reference
//   BytesBuffer     a block with one owner that may be written and grown, until freeze() makes it Bytes
//
// The reference count is atomic, because slices are the one thing that crosses threads (jobs, sockets). The bytes of a
// block never change once a Bytes refers to it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <span>
#include <string_view>
#include <utility>

#include "core/foundation/base/assert.h"

namespace ottla {

class BytesView {
 public:
  constexpr BytesView() = default;
  constexpr BytesView(const uint8_t* data, size_t size) : data_(data), size_(size) {}
  constexpr BytesView(std::span<const uint8_t> bytes)  // NOLINT(google-explicit-constructor): the same thing
      : data_(bytes.data()), size_(bytes.size()) {}
  static BytesView of(std::string_view text) { return {reinterpret_cast<const uint8_t*>(text.data()), text.size()}; }

  [[nodiscard]] constexpr const uint8_t* data() const { return data_; }
  [[nodiscard]] constexpr size_t size() const { return size_; }
  [[nodiscard]] constexpr bool empty() const { return size_ == 0; }
  [[nodiscard]] constexpr const uint8_t* begin() const { return data_; }
  [[nodiscard]] constexpr const uint8_t* end() const { return data_ + size_; }
  constexpr uint8_t operator[](size_t at) const { return data_[at]; }
  [[nodiscard]] std::string_view text() const { return {reinterpret_cast<const char*>(data_), size_}; }

  [[nodiscard]] constexpr BytesView slice(size_t position, size_t size) const {
    OTTLA_ASSERT(position <= size_ && size <= size_ - position, position, size, size_);
    return {data_ + position, size};
  }
  [[nodiscard]] constexpr BytesView from(size_t position) const {
    OTTLA_ASSERT(position <= size_, position, size_);
    return {data_ + position, size_ - position};
  }
  [[nodiscard]] constexpr BytesView first(size_t size) const { return slice(0, size); }

  friend bool operator==(BytesView a, BytesView b) {
    return a.size_ == b.size_ && (a.size_ == 0 || std::memcmp(a.data_, b.data_, a.size_) == 0);
  }

 private:
  const uint8_t* data_ = nullptr;
  size_t size_ = 0;
};

// A block with its reference count. When the last slice goes, `release` returns it to where it came from: the heap or a
// pool.
struct BytesBlock {
  std::atomic<uint32_t> references{1};
  void (*release)(BytesBlock*) = nullptr;
  uint8_t* data = nullptr;
  size_t capacity = 0;

  static BytesBlock* allocate(size_t capacity);  // header and bytes in one allocation; never null
};

class Bytes {
 public:
  Bytes() = default;
  Bytes(const Bytes& other) : block_(other.block_), data_(other.data_), size_(other.size_) { acquire(); }
  Bytes(Bytes&& other) noexcept
      : block_(std::exchange(other.block_, nullptr)),
        data_(std::exchange(other.data_, nullptr)),
        size_(std::exchange(other.size_, 0)) {}
  Bytes& operator=(Bytes other) noexcept {
    std::swap(block_, other.block_);
    std::swap(data_, other.data_);
    std::swap(size_, other.size_);
    return *this;
  }
  ~Bytes() { drop(); }

  static Bytes copy_of(BytesView bytes);
  // Takes over the reference that `block` was created with.
  static Bytes adopt(BytesBlock* block, size_t size);
  // For constants, which live as long as the program: no references are counted.
  static Bytes of_static(BytesView bytes) {
    Bytes result;
    result.data_ = bytes.data();
    result.size_ = bytes.size();
    return result;
  }

  [[nodiscard]] const uint8_t* data() const { return data_; }
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] BytesView view() const { return {data_, size_}; }
  operator BytesView() const { return view(); }  // NOLINT(google-explicit-constructor): a slice is readable bytes

  // The memory that this slice keeps alive, and the number of slices that do so at this moment.
  [[nodiscard]] size_t block_size() const { return block_ == nullptr ? 0 : block_->capacity; }
  [[nodiscard]] size_t reference_count() const {
    return block_ == nullptr ? 0 : block_->references.load(std::memory_order_relaxed);
  }

  [[nodiscard]] Bytes slice(size_t position, size_t size) const {
    OTTLA_ASSERT(position <= size_ && size <= size_ - position, position, size, size_);
    Bytes result(*this);
    result.data_ += position;
    result.size_ = size;
    return result;
  }
  // The slice of this block that `part`, a view into it, covers. An empty `part` may lie anywhere and keeps nothing
  // alive.
  [[nodiscard]] Bytes slice_of(BytesView part) const {
    if (part.empty()) return {};
    OTTLA_ASSERT(part.data() >= data_ && part.data() <= data_ + size_);
    return slice(static_cast<size_t>(part.data() - data_), part.size());
  }

 private:
  friend class BytesBuffer;
  void acquire() {
    if (block_ != nullptr) block_->references.fetch_add(1, std::memory_order_relaxed);
  }
  void drop() {
    if (block_ == nullptr) return;
    if (block_->references.fetch_sub(1, std::memory_order_acq_rel) == 1) block_->release(block_);
  }

  BytesBlock* block_ = nullptr;
  const uint8_t* data_ = nullptr;
  size_t size_ = 0;
};

// Bytes that are being written: one owner, contiguous, growing by doubling. Keep one and clear() it to avoid
// allocations.
class BytesBuffer {
 public:
  BytesBuffer() = default;
  explicit BytesBuffer(size_t capacity) { reserve(capacity); }
  // Writes into a block from elsewhere, such as a pool, and takes over the reference that it was created with. If the
  // block becomes too small, it is released and a larger one from the heap replaces it.
  static BytesBuffer adopt(BytesBlock* block) {
    BytesBuffer buffer;
    buffer.block_ = block;
    return buffer;
  }
  BytesBuffer(BytesBuffer&& other) noexcept
      : block_(std::exchange(other.block_, nullptr)), size_(std::exchange(other.size_, 0)) {}
  BytesBuffer& operator=(BytesBuffer&& other) noexcept {
    std::swap(block_, other.block_);
    std::swap(size_, other.size_);
    return *this;
  }
  BytesBuffer(const BytesBuffer&) = delete;
  BytesBuffer& operator=(const BytesBuffer&) = delete;
  ~BytesBuffer() {
    if (block_ != nullptr) block_->release(block_);
  }

  [[nodiscard]] uint8_t* data() { return block_ == nullptr ? nullptr : block_->data; }
  [[nodiscard]] const uint8_t* data() const { return block_ == nullptr ? nullptr : block_->data; }
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] size_t capacity() const { return block_ == nullptr ? 0 : block_->capacity; }
  [[nodiscard]] BytesView view() const { return {data(), size_}; }

  void clear() { size_ = 0; }
  void reserve(size_t capacity);
  // Sets the size to `size`. New bytes are not initialised.
  void resize(size_t size) {
    reserve(size);
    size_ = size;
  }
  // `bytes` must not lie in this buffer, which may move while it grows.
  void append(BytesView bytes) {
    if (!bytes.empty()) std::memcpy(extend(bytes.size()), bytes.data(), bytes.size());
  }
  void append(uint8_t byte) { *extend(1) = byte; }
  // Adds `size` bytes at the end and returns where the caller must write them.
  uint8_t* extend(size_t size) {
    const size_t at = size_;
    if (capacity() - at < size) grow(at + size);
    size_ = at + size;
    return data() + at;
  }

  // Turns the written bytes into a shared block. The buffer is empty afterwards and owns no memory.
  Bytes freeze();

 private:
  void grow(size_t at_least);

  BytesBlock* block_ = nullptr;
  size_t size_ = 0;
};

}  // namespace ottla
