// Coverage marks. Every branch that only a crash or damage takes has a mark and counts how often it was taken. Tests
// compare the counts with what must have happened ("each recovery case at least 100 times").
//
//   environment.marks.hit(Mark::torn_tail);
//
// The owner of a data directory has a Marks object and passes it on. So there is no global state, and two worlds in one
// process count separately. Jobs on several threads may use one Marks at once.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace ottla {

// There is one mark for each row of marks.inc. The code that hits a mark explains the case.
enum class Mark : uint8_t {
#define OTTLA_MARK(name) name,
#include "core/storage/log/marks.inc"
#undef OTTLA_MARK
};

inline constexpr std::string_view kMarkNames[] = {
#define OTTLA_MARK(name) #name,
#include "core/storage/log/marks.inc"
#undef OTTLA_MARK
};
inline constexpr size_t kMarkCount = std::size(kMarkNames);

class Marks {
 public:
  void hit(Mark mark) { counts_[static_cast<size_t>(mark)].fetch_add(1, std::memory_order_relaxed); }
  [[nodiscard]] uint64_t count(Mark mark) const {
    return counts_[static_cast<size_t>(mark)].load(std::memory_order_relaxed);
  }

 private:
  std::array<std::atomic<uint64_t>, kMarkCount> counts_{};
};

}  // namespace ottla
