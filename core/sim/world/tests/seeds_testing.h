// The profiles that tests run (a workload, a number of machines and a replication factor), and how many seeds each of
// them gets.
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
  // The command and the line of Python that repeat the seed's run.
  [[nodiscard]] std::string command(uint64_t seed) const;
  [[nodiscard]] std::string python(uint64_t seed) const;
};
std::span<const RunProfile> run_profiles();
// The seed also selects the profile, so it alone identifies a run.
const RunProfile& profile_of(uint64_t seed);

// Prints every event if OTTLA_TRACE is 1; null otherwise.
TraceSink trace_from_environment();

}  // namespace ottla::sim
