// The memory budget of a node: its setting, or else a part of what the system allows the process.
#pragma once

#include <cstddef>
#include <filesystem>

#include "core/foundation/model/memory_budget.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

// The lowest memory limit of this process's cgroup and of those above it, in version 1 or 2. SIZE_MAX if there is none.
size_t cgroup_memory_limit(const std::filesystem::path& root = "/");

MemoryBudget memory_budget(const SettingValues& node, size_t nodes_in_process);

}  // namespace ottla
