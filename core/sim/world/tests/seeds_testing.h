// The kinds of lives that tests run, and how many seeds each of them gets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "core/sim/world/lives.h"

namespace ottla::sim {

struct KindOfLife {
  const char* name;
  size_t machine_count;
  int copies;      // of each partition
  uint32_t share;  // of a hundred seeds

  [[nodiscard]] LifeOutcome live(uint64_t seed, const LifeOptions& options) const {
    return find_life(name)(seed, options);
  }
  // The command and the line of Python that live the seed again.
  [[nodiscard]] std::string command(uint64_t seed) const;
  [[nodiscard]] std::string python(uint64_t seed) const;
};
std::span<const KindOfLife> kinds_of_lives();
// Every seed has one life: it decides the kind, too.
const KindOfLife& kind_of(uint64_t seed);

}  // namespace ottla::sim
