#include "core/sim/world/tests/seeds_testing.h"

#include <cstdio>

#include "core/base/assert.h"
#include "core/base/tests/environment_testing.h"

namespace ottla::sim {
namespace {

// One machine gets fewer seeds than several, and replication factor 1 fewer than 3, because the simpler configurations
// have been tested for longer.
constexpr RunProfile kProfiles[] = {
    {"records", 1, 1, 8},      {"records", 3, 1, 4},       {"records", 3, 3, 12},     {"records", 5, 3, 8},
    {"groups", 1, 1, 8},       {"groups", 3, 1, 2},        {"groups", 3, 3, 12},      {"groups", 5, 3, 6},
    {"transactions", 1, 1, 6}, {"transactions", 3, 3, 10}, {"transactions", 5, 3, 6}, {"cluster", 3, 1, 6},
    {"cluster", 3, 3, 8},      {"cluster", 5, 3, 4},
};

}  // namespace

std::string RunProfile::command(uint64_t seed) const {
  return "ottla sim --workload " + std::string(name) + " --nodes " + std::to_string(machine_count) +
         (replication_factor == default_replication_factor(machine_count)
              ? ""
              : " --replication-factor " + std::to_string(replication_factor)) +
         " --seed " + std::to_string(seed);
}

std::string RunProfile::python(uint64_t seed) const {
  return "ottla.Simulation(workload=\"" + std::string(name) + "\", nodes=" + std::to_string(machine_count) +
         (replication_factor == default_replication_factor(machine_count)
              ? ""
              : ", replication_factor=" + std::to_string(replication_factor)) +
         ", seed=" + std::to_string(seed) + ")";
}

std::span<const RunProfile> run_profiles() { return kProfiles; }

// Neighbouring seeds have different profiles, so that a few of them are a fair sample.
const RunProfile& profile_of(uint64_t seed) {
  uint64_t place = seed * 37 % 100;
  for (const RunProfile& profile : kProfiles) {
    if (place < profile.share) return profile;
    place -= profile.share;
  }
  OTTLA_UNREACHABLE("the shares are less than a hundred");
}

TraceSink trace_from_environment() {
  const TraceSink print = [](const TraceLine& line) { std::puts(text_of(line).c_str()); };
  return from_environment("OTTLA_TRACE", 0) != 0 ? print : nullptr;
}

}  // namespace ottla::sim
