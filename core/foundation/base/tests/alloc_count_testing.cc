#include "core/foundation/base/tests/alloc_count_testing.h"

#include <malloc.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <new>

#include "core/foundation/base/tests/sanitizer_testing.h"

namespace {

thread_local uint64_t allocations = 0;
thread_local int64_t allocated_size = 0;
thread_local int64_t allocated_peak = 0;

void count_allocation(const volatile void*, size_t size) {
  ++allocations;
  allocated_size += static_cast<int64_t>(size);
  allocated_peak = std::max(allocated_peak, allocated_size);
}

}  // namespace

#if OTTLA_SANITIZED

// GCC has these functions in its runtime but does not install their header.
extern "C" int __sanitizer_get_ownership(const volatile void*);
extern "C" size_t __sanitizer_get_allocated_size(const volatile void*);
extern "C" int __sanitizer_install_malloc_and_free_hooks(void (*allocated)(const volatile void*, size_t),
                                                         void (*released)(const volatile void*));

namespace {

void count_release(const volatile void* memory) {
  if (__sanitizer_get_ownership(memory) != 0)
    allocated_size -= static_cast<int64_t>(__sanitizer_get_allocated_size(memory));
}

void install_allocation_hooks() {
  static const bool installed = __sanitizer_install_malloc_and_free_hooks(count_allocation, count_release) != 0;
  if (!installed) std::abort();
}

}  // namespace

#else

namespace {

void* counted(void* memory) {
  if (memory == nullptr) std::abort();
  count_allocation(memory, malloc_usable_size(memory));
  return memory;
}

[[gnu::noinline]] void free_counted(void* memory) {
  allocated_size -= static_cast<int64_t>(malloc_usable_size(memory));
  std::free(memory);
}

void install_allocation_hooks() {}

}  // namespace

// The standard defines the array and nothrow forms as calls to these.
void* operator new(size_t size) { return counted(std::malloc(size == 0 ? 1 : size)); }
void* operator new(size_t size, std::align_val_t alignment) {
  const auto align = static_cast<size_t>(alignment);
  return counted(std::aligned_alloc(align, (size + align - 1) / align * align));
}
void operator delete(void* memory) noexcept { free_counted(memory); }
void operator delete(void* memory, size_t) noexcept { free_counted(memory); }
void operator delete(void* memory, std::align_val_t) noexcept { free_counted(memory); }
void operator delete(void* memory, size_t, std::align_val_t) noexcept { free_counted(memory); }

#endif

namespace ottla {

AllocCount::AllocCount() : start_(allocations), start_size_(allocated_size) {
  install_allocation_hooks();
  allocated_peak = allocated_size;
}

uint64_t AllocCount::so_far() const { return allocations - start_; }
int64_t AllocCount::size() const { return allocated_size - start_size_; }
int64_t AllocCount::peak_size() const { return allocated_peak - start_size_; }

}  // namespace ottla
