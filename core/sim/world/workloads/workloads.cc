#include "core/sim/world/workloads/workloads.h"

#include <algorithm>

namespace ottla::sim {
namespace {

constexpr Workload kWorkloads[] = {
    {"records", run_record_workload},  {"groups", run_group_workload},   {"transactions", run_transaction_workload},
    {"cluster", run_cluster_workload}, {"schemas", run_schema_workload}, {"queues", run_share_workload},
};

}  // namespace

std::span<const Workload> all_workloads() { return kWorkloads; }

RunFunction find_workload(std::string_view name) {
  const auto found = std::ranges::find(kWorkloads, name, &Workload::name);
  return found == std::end(kWorkloads) ? nullptr : found->run;
}

}  // namespace ottla::sim
