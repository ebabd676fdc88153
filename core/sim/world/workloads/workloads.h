// Simulation runs: a workload on one broker or several, each run a function of its seed. Faults are injected while the
// clients work, until enough operations were acknowledged. Then the faults end, all work is finished, and perhaps a
// last fault comes. In the end everything is read and compared with what was acknowledged.
//
//   safety      no invariant is violated, whatever happens
//   liveness    once the faults have ended, every request gets a response
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "core/foundation/base/time.h"
#include "core/sim/world/faults/fault_plan.h"
#include "core/sim/world/invariants/exemption.h"
#include "core/sim/world/sim_trace.h"

namespace ottla::sim {

struct RunOptions {
  RunProfile profile;
  TraceSink trace = nullptr;  // gets one line an event (sim_trace.h)
  // These node settings override those that the seed has chosen.
  std::map<std::string, std::string> settings{};
};

struct RunOutcome {
  std::string violation;    // the first violated invariant, in words; empty if all held
  std::string diagnostics;  // after a violation: the broker's last log lines and the disks' last operations
  uint64_t operations = 0;  // acknowledged
  uint64_t records = 0;     // acknowledged
  uint64_t seen = 0;        // records that consumers got
  std::map<std::string, uint64_t> done{};  // further counts of this workload, by name
  FaultCounts faults;
  ExemptionCounts exemptions;
  EventCounts events;
  uint64_t turns = 0;
  Duration time{};  // virtual
  uint64_t trace_hash = 0;

  [[nodiscard]] std::string text() const;
};

// With producers, consumers, and clients that create and delete topics.
RunOutcome run_record_workload(uint64_t seed, const RunOptions& options);
// With members of groups.
RunOutcome run_group_workload(uint64_t seed, const RunOptions& options);
// With producers that write in transactions.
RunOutcome run_transaction_workload(uint64_t seed, const RunOptions& options);
// With several nodes that share their metadata.
RunOutcome run_cluster_workload(uint64_t seed, const RunOptions& options);
// With clients of the schema registry.
RunOutcome run_schema_workload(uint64_t seed, const RunOptions& options);
// With the consumers of a share group.
RunOutcome run_share_workload(uint64_t seed, const RunOptions& options);

// The workloads by name, so that a run can be repeated from the command line.
using RunFunction = RunOutcome (*)(uint64_t seed, const RunOptions& options);

struct Workload {
  std::string_view name;
  RunFunction run;
};
std::span<const Workload> all_workloads();
// Null if there is none.
RunFunction find_workload(std::string_view name);

// The replication factor of a run on so many machines, unless the options set another.
constexpr int default_replication_factor(size_t machine_count) { return machine_count >= 3 ? 3 : 1; }

}  // namespace ottla::sim
