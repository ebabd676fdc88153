// How often each value of an enumeration has occurred.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/foundation/model/node_event.h"

namespace ottla::sim {

template <class Enum, size_t kSize>
struct Counts {
  std::array<uint64_t, kSize> values{};

  uint64_t& operator[](Enum key) { return values[static_cast<size_t>(key)]; }
  uint64_t operator[](Enum key) const { return values[static_cast<size_t>(key)]; }
};

using EventCounts = Counts<NodeEvent, std::size(kNodeEvents)>;

}  // namespace ottla::sim
