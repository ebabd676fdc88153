// Counts allocations, for tests that say "allocates nothing":
//
//   const AllocCount count;
//   decode(bytes);
//   EXPECT_EQ(count.so_far(), 0U);
//
// Linking this replaces the program's operator new. A sanitizer keeps its own allocator, so there its hook counts
// instead, and malloc counts as well. Each thread has its own count.
#pragma once

#include <cstdint>

namespace ottla {

class AllocCount {
 public:
  AllocCount();
  // Allocations of this thread since construction.
  [[nodiscard]] uint64_t so_far() const;
  // The bytes that this thread has allocated and not freed since construction: now, and at the most. A later AllocCount
  // makes the peak begin again.
  [[nodiscard]] int64_t size() const;
  [[nodiscard]] int64_t peak_size() const;

 private:
  uint64_t start_;
  int64_t start_size_;
};

}  // namespace ottla
