// A list that grows in a request's arena, so that its connection is charged while the request waits.
#pragma once

#include <algorithm>
#include <span>

#include "core/protocol/wire/arena.h"

namespace ottla {

template <class T>
class ArenaList {
 public:
  T& push_back(const T& value, wire::Arena& arena) {
    if (count_ == room_.size()) {
      const std::span<T> larger = arena.array<T>(2 * count_ + 4);
      std::ranges::copy(room_, larger.begin());
      room_ = larger;
    }
    return room_[count_++] = value;
  }
  [[nodiscard]] std::span<T> all() const { return room_.first(count_); }

 private:
  std::span<T> room_;
  size_t count_ = 0;
};

}  // namespace ottla
