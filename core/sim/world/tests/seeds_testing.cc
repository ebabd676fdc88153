#include "core/sim/world/tests/seeds_testing.h"

#include <cstdio>
#include <iomanip>
#include <sstream>

#include "core/foundation/base/tests/environment_testing.h"

namespace ottla::sim {
namespace {

struct ClusterSize {
  size_t broker_count;
  int replication_factor;
  uint64_t percent;  // of the seeds
};
constexpr ClusterSize kClusterSizes[] = {{1, 1, 20}, {3, 1, 15}, {3, 3, 42}, {5, 3, 23}};

std::string text_of(const RunProfile& profile) {
  return std::string(profile.workload) + " on " + std::to_string(profile.broker_count) + " broker(s) with " +
         std::to_string(profile.replication_factor) + " replica(s)";
}

}  // namespace

std::vector<RunProfile> run_profiles() {
  std::vector<RunProfile> all;
  for (const Workload& workload : all_workloads()) {
    for (const ClusterSize& size : kClusterSizes)
      all.push_back({workload.name, size.broker_count, size.replication_factor});
  }
  return all;
}

RunProfile profile_of(uint64_t seed) {
  Prng prng(seed ^ 0x9f0f'0000'0000'0000);
  // The first workload has the most ways to lose a record, so it gets more seeds.
  const Workload& workload = prng.chance(1, 8) ? all_workloads().front() : prng.pick(all_workloads());
  uint64_t place = prng.below(100);
  for (const ClusterSize& size : kClusterSizes) {
    if (place < size.percent) return {workload.name, size.broker_count, size.replication_factor};
    place -= size.percent;
  }
  OTTLA_UNREACHABLE("the shares are less than a hundred");
}

std::string replay_command(uint64_t seed) {
  const RunProfile profile = profile_of(seed);
  return "ottla sim --workload " + std::string(profile.workload) + " --nodes " + std::to_string(profile.broker_count) +
         " --replication-factor " + std::to_string(profile.replication_factor) + " --seed " + std::to_string(seed);
}

TraceSink trace_from_environment() {
  const TraceSink print = [](const TraceLine& line) { std::puts(text_of(line).c_str()); };
  return from_environment("OTTLA_TRACE", 0) != 0 ? print : nullptr;
}

void Coverage::add(const RunProfile& profile, const RunOutcome& outcome) {
  ++run_count_;
  for (const FaultInfo& info : kFaults) {
    if (outcome.faults[info.fault] == 0) continue;
    ++faults_[std::string(profile.workload)][info.fault];
    ++faults_[text_of(profile)][info.fault];
    for (size_t other = 0; other < kFaultCount; ++other) pairs_[other][info.fault] += outcome.faults.values[other] > 0;
  }
  for (size_t at = 0; at < std::size(kExemptionNames); ++at) {
    exempted_runs_.values[at] += outcome.exemptions.values[at] > 0;
    exemption_uses_.values[at] += outcome.exemptions.values[at];
  }
  for (size_t at = 0; at < std::size(kNodeEvents); ++at)
    events_[std::string(kNodeEvents[at].name)] += outcome.events.values[at] > 0;
  for (const auto& [what, count] : outcome.done) events_[what] += count > 0;
}

uint64_t Coverage::runs_with(std::string_view column, Fault fault) const {
  const auto found = faults_.find(column);
  return found == faults_.end() ? 0 : found->second[fault];
}

std::vector<std::string> Coverage::missing_workload_pairs() const {
  std::vector<std::string> missing;
  for (const Workload& workload : all_workloads()) {
    for (const FaultInfo& info : kFaults) {
      if (may_combine({workload.name, 5, 3}, info.fault) && runs_with(workload.name, info.fault) == 0)
        missing.push_back(std::string(info.name) + " in " + std::string(workload.name));
    }
  }
  return missing;
}

std::vector<std::string> Coverage::missing_profile_pairs() const {
  std::vector<std::string> missing;
  for (const RunProfile& profile : run_profiles()) {
    for (const FaultInfo& info : kFaults) {
      if (may_combine(profile, info.fault) && runs_with(text_of(profile), info.fault) == 0)
        missing.push_back(std::string(info.name) + " in " + text_of(profile));
    }
  }
  return missing;
}

std::vector<std::string> Coverage::missing_fault_pairs() const {
  std::vector<std::string> missing;
  for (size_t first = 0; first < kFaultCount; ++first) {
    for (const FaultInfo& second : std::span(kFaults).subspan(first + 1)) {
      const auto allows_both = [&](const RunProfile& profile) {
        return may_combine(profile, kFaults[first].fault) && may_combine(profile, second.fault);
      };
      if (pairs_[first][second.fault] == 0 && may_combine(kFaults[first].fault, second.fault) &&
          std::ranges::any_of(run_profiles(), allows_both))
        missing.push_back(std::string(kFaults[first].name) + " with " + std::string(second.name));
    }
  }
  return missing;
}

std::string Coverage::report() const {
  constexpr size_t kListedMax = 40;
  std::ostringstream out;
  const auto row = [&](std::string_view name) { out << "\n" << std::left << std::setw(44) << name << std::right; };
  const auto cell = [&](const auto& value) { out << std::setw(13) << value; };
  row("Of " + std::to_string(run_count_) + " runs (-: excluded)");
  for (const Workload& workload : all_workloads()) cell(workload.name);
  for (const FaultInfo& info : kFaults) {
    row(info.name);
    for (const Workload& workload : all_workloads())
      may_combine({workload.name, 5, 3}, info.fault) ? cell(runs_with(workload.name, info.fault)) : cell("-");
  }
  out << "\n";
  row("Exemption");
  cell("runs");
  cell("uses");
  for (size_t at = 0; at < std::size(kExemptionNames); ++at) {
    row(kExemptionNames[at]);
    cell(exempted_runs_.values[at]);
    cell(exemption_uses_.values[at]);
  }
  out << "\n";
  row("Event");
  cell("runs");
  for (const auto& [name, count] : events_) {
    row(name);
    cell(count);
  }
  out << "\n";
  const auto list = [&](const char* what, const std::vector<std::string>& missing) {
    out << "\n" << missing.size() << " pairs of " << what << " never occurred\n";
    for (size_t at = 0; at < missing.size() && missing.size() <= kListedMax; ++at) out << "  " << missing[at] << "\n";
  };
  list("a fault and a workload", missing_workload_pairs());
  list("a fault and a workload on one size of cluster", missing_profile_pairs());
  list("two faults", missing_fault_pairs());
  return out.str();
}

}  // namespace ottla::sim
