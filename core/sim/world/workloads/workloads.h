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

#include "core/base/time.h"
#include "core/sim/world/sim_trace.h"

namespace ottla::sim {

struct RunOptions {
  size_t machine_count = 0;    // 0: one, and three or five in the cluster workload
  int replication_factor = 1;  // of each partition. With several, min.insync.replicas is 2
  uint64_t acknowledged_min = 500;
  uint32_t fault_count = 3;   // power cuts, kills and stops; faults of networks and disks come in addition
  bool disk_faults = true;    // full disks and failing syncs, in some runs
  TraceSink trace = nullptr;  // gets one line an event (sim_trace.h)
  std::map<std::string, std::string> settings{};  // of the nodes, in place of those that the seed has chosen
};

struct RunOutcome {
  std::string violation;    // the first violated invariant, in words; empty if all held
  std::string diagnostics;  // after a violation: the broker's last log lines and the disks' last operations
  uint64_t operations = 0;  // acknowledged
  uint64_t records = 0;     // acknowledged
  uint64_t seen = 0;        // records that consumers got
  std::map<std::string, uint64_t> done{};  // further counts of this workload, by name
  uint64_t power_cuts = 0;
  uint64_t kills = 0;
  uint64_t stops = 0;
  uint64_t drops = 0;      // of connections
  uint64_t disk_full = 0;  // how often a disk was full
  uint64_t failed_syncs = 0;
  uint64_t turns = 0;
  Duration time{};  // virtual
  uint64_t trace_hash = 0;

  [[nodiscard]] uint64_t faults() const { return power_cuts + kills + stops; }
  void add(const RunOutcome& other);  // the counts
  [[nodiscard]] std::string text() const;
};

// Whether the nodes lose their disks one after the other, each as soon as Metadata shows full ISRs again.
bool has_rolling_disk_replacement(uint64_t seed, const RunOptions& options);

// With producers, consumers, and clients that create and delete topics.
RunOutcome run_record_workload(uint64_t seed, const RunOptions& options = {});
// With members of groups.
RunOutcome run_group_workload(uint64_t seed, const RunOptions& options = {});
// With producers that write in transactions.
RunOutcome run_transaction_workload(uint64_t seed, const RunOptions& options = {});
// With several nodes that share their metadata.
RunOutcome run_cluster_workload(uint64_t seed, const RunOptions& options = {});
// With clients of the schema registry.
RunOutcome run_schema_workload(uint64_t seed, const RunOptions& options = {});
// With the consumers of a share group.
RunOutcome run_share_workload(uint64_t seed, const RunOptions& options = {});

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
constexpr int default_replication_factor(size_t machine_count) { return machine_count > 1 ? 3 : 1; }

}  // namespace ottla::sim
