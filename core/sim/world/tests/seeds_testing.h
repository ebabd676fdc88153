// The kinds of lives that tests run, and how many seeds each of them gets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "core/sim/world/workloads/workloads.h"

namespace ottla::sim {

struct RunProfile {
  const char* name;
  size_t machine_count;
  int replication_factor;  // of each partition
  uint32_t share;          // of a hundred seeds

  [[nodiscard]] RunOutcome run(uint64_t seed, const RunOptions& options) const {
    return find_workload(name)(seed, options);
  }
  // The command and the line of Python that live the seed again.
  [[nodiscard]] std::string command(uint64_t seed) const;
  [[nodiscard]] std::string python(uint64_t seed) const;
};
std::span<const RunProfile> run_profiles();
// Every seed has one life: it decides the kind, too.
const RunProfile& profile_of(uint64_t seed);

}  // namespace ottla::sim
