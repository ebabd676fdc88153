#include "core/sim/world/workloads/workloads.h"

#include <algorithm>
#include <utility>

namespace ottla::sim {
namespace {

constexpr Workload kWorkloads[] = {
    {"records", run_record_workload},  {"groups", run_group_workload},   {"transactions", run_transaction_workload},
    {"cluster", run_cluster_workload}, {"schemas", run_schema_workload}, {"queues", run_share_workload},
};

}  // namespace

std::string RunOutcome::text() const {
  std::string text = std::to_string(time.s()) + " s";
  std::string_view separator = ", ";
  const auto add = [&](uint64_t count, std::string_view what) {
    if (count > 0) text.append(std::exchange(separator, ", ")).append(std::to_string(count)).append(" ").append(what);
  };
  add(turns, "turns");
  add(operations, "operations acknowledged");
  add(records, "records");
  add(seen, "read");
  for (const auto& [what, count] : done) add(count, what);
  separator = "; faults: ";
  for (const FaultInfo& info : kFaults) add(faults[info.fault], info.name);
  separator = "; exemptions: ";
  for (size_t at = 0; at < exemptions.values.size(); ++at) add(exemptions.values[at], kExemptionNames[at]);
  return text;
}

std::span<const Workload> all_workloads() { return kWorkloads; }

RunFunction find_workload(std::string_view name) {
  const auto found = std::ranges::find(kWorkloads, name, &Workload::name);
  return found == std::end(kWorkloads) ? nullptr : found->run;
}

}  // namespace ottla::sim
