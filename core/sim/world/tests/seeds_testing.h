// Turns seeds into runs, and sums up what the runs have covered.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/sim/world/workloads/workloads.h"

namespace ottla::sim {

// Every workload on every size of cluster.
std::vector<RunProfile> run_profiles();
// The seed also draws the profile, so it alone identifies a run.
RunProfile profile_of(uint64_t seed);
// The command that repeats the seed's run.
std::string replay_command(uint64_t seed);

// Prints every event if OTTLA_TRACE is 1; null otherwise.
TraceSink trace_from_environment();

// It counts runs, not occurrences. A fault that was planned and found no moment does not count.
class Coverage {
 public:
  void add(const RunProfile& profile, const RunOutcome& outcome);

  // Of an event of the nodes, or a count of a workload.
  [[nodiscard]] uint64_t runs_with(const std::string& event) const {
    return events_.contains(event) ? events_.at(event) : 0;
  }
  [[nodiscard]] uint64_t runs_with(Exemption exemption) const { return exempted_runs_[exemption]; }
  // The pairs that no exclusion forbids, and no run has had.
  [[nodiscard]] std::vector<std::string> missing_workload_pairs() const;
  [[nodiscard]] std::vector<std::string> missing_profile_pairs() const;
  [[nodiscard]] std::vector<std::string> missing_fault_pairs() const;
  [[nodiscard]] std::string report() const;

 private:
  [[nodiscard]] uint64_t runs_with(std::string_view column, Fault fault) const;

  uint64_t run_count_ = 0;
  std::map<std::string, FaultCounts, std::less<>> faults_;  // by workload, and by the text of the profile
  std::array<FaultCounts, kFaultCount> pairs_{};
  ExemptionCounts exempted_runs_;
  ExemptionCounts exemption_uses_;
  std::map<std::string, uint64_t> events_;
};

}  // namespace ottla::sim
