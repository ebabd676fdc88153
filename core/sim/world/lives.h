// The kinds of lives by their names, for people who live one again.
#pragma once

#include <span>
#include <string_view>

#include "core/sim/world/workloads/workloads.h"

namespace ottla::sim {

using RunFunction = RunOutcome (*)(uint64_t seed, const RunOptions& options);

struct Workload {
  std::string_view name;
  RunFunction live;
};
std::span<const Workload> all_workloads();
// Null if there is none.
RunFunction find_workload(std::string_view name);

// How many copies partitions have in a life on so many machines, unless somebody says something else.
constexpr int default_replication_factor(size_t machine_count) { return machine_count > 1 ? 3 : 1; }

}  // namespace ottla::sim
