// Estimates the heap memory that a value owns. A struct lists its members that own memory in owned_parts(), which
// returns a std::tie() of them. A struct without that method counts as 0.
#pragma once

#include <cstddef>
#include <string>
#include <tuple>
#include <type_traits>

namespace ottla {

// The overhead covers the allocator's header and its rounding.
inline constexpr size_t kAllocationOverhead = 16;
inline constexpr size_t kTreeNodeOverhead = 4 * sizeof(void*) + kAllocationOverhead;

template <class T>
size_t owned_size(const T& value) {
  if constexpr (std::is_same_v<T, std::string>) {
    return value.capacity() > std::string().capacity() ? value.capacity() + kAllocationOverhead : 0;
  } else if constexpr (requires { value.owned_parts(); }) {
    return std::apply([](const auto&... parts) { return (owned_size(parts) + ...); }, value.owned_parts());
  } else if constexpr (requires { typename T::first_type; }) {
    return owned_size(value.first) + owned_size(value.second);
  } else if constexpr (requires { value.has_value(); }) {
    return value ? owned_size(*value) : 0;
  } else if constexpr (requires { value.use_count(); }) {
    return value ? sizeof(*value) + 2 * kAllocationOverhead + owned_size(*value) : 0;
  } else if constexpr (requires { typename T::allocator_type; }) {
    using Element = typename T::value_type;
    size_t size = value.size() * (sizeof(Element) + kTreeNodeOverhead);
    if constexpr (requires { value.capacity(); })
      size = value.capacity() == 0 ? 0 : value.capacity() * sizeof(Element) + kAllocationOverhead;
    if constexpr (!std::is_trivially_destructible_v<Element>) {
      for (const Element& element : value) size += owned_size(element);
    }
    return size;
  } else {
    return 0;
  }
}

}  // namespace ottla
