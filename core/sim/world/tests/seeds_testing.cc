#include "core/sim/world/tests/seeds_testing.h"

#include "core/base/assert.h"

namespace ottla::sim {
namespace {

// One machine gets fewer seeds than several, and single copies fewer than three, because their lives have been lived
// for longer.
constexpr RunProfile kProfiles[] = {
    {"records", 1, 1, 8},      {"records", 3, 1, 4},       {"records", 3, 3, 12},     {"records", 5, 3, 8},
    {"groups", 1, 1, 8},       {"groups", 3, 1, 2},        {"groups", 3, 3, 12},      {"groups", 5, 3, 6},
    {"transactions", 1, 1, 6}, {"transactions", 3, 3, 10}, {"transactions", 5, 3, 6}, {"cluster", 3, 1, 6},
    {"cluster", 3, 3, 8},      {"cluster", 5, 3, 4},
};

}  // namespace

std::string RunProfile::command(uint64_t seed) const {
  return "ottla sim --life " + std::string(name) + " --nodes " + std::to_string(machine_count) +
         (replication_factor == default_replication_factor(machine_count) ? "" : " --copies " + std::to_string(replication_factor)) + " --seed " +
         std::to_string(seed);
}

std::string RunProfile::python(uint64_t seed) const {
  return "ottla.Simulation(life=\"" + std::string(name) + "\", nodes=" + std::to_string(machine_count) +
         (replication_factor == default_replication_factor(machine_count) ? "" : ", copies=" + std::to_string(replication_factor)) +
         ", seed=" + std::to_string(seed) + ")";
}

std::span<const RunProfile> run_profiles() { return kProfiles; }

// Neighbouring seeds are of different kinds, so that a few of them are a fair sample.
const RunProfile& profile_of(uint64_t seed) {
  uint64_t place = seed * 37 % 100;
  for (const RunProfile& kind : kProfiles) {
    if (place < kind.share) return kind;
    place -= kind.share;
  }
  OTTLA_UNREACHABLE("the shares are less than a hundred");
}

}  // namespace ottla::sim
