// The memory and the cores that the system allows the process, and a node's part of them.
#pragma once

#include <cstddef>
#include <filesystem>

#include "core/foundation/model/memory_budget.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

// The lowest memory limit of this process's cgroup and of those above it, in version 1 or 2. SIZE_MAX if there is none.
size_t cgroup_memory_limit(const std::filesystem::path& root = "/");
// Like cgroup_memory_limit(), but returns the CPU quota in cores, rounded up.
size_t cgroup_core_limit(const std::filesystem::path& root = "/");

// The setting, or else a part of the memory.
MemoryBudget memory_budget(const SettingValues& node, size_t nodes_in_process);
// The cores of a node beside the one for its loop.
size_t spare_cores(size_t nodes_in_process);

}  // namespace ottla
