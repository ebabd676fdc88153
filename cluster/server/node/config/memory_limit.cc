#include "cluster/server/node/config/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>

#include "core/foundation/model/settings_handles.h"

namespace ottla {

// A container sees its own cgroup at the top of the tree, whatever path the kernel reports.
size_t cgroup_memory_limit(const std::filesystem::path& root) {
  size_t lowest = SIZE_MAX;
  std::ifstream groups(root / "proc/self/cgroup");
  for (std::string id, controller, group;
       std::getline(groups, id, ':') && std::getline(groups, controller, ':') && std::getline(groups, group);) {
    if (!controller.empty() && controller != "memory") continue;
    std::filesystem::path folder = root / "sys/fs/cgroup" / controller;
    for (const std::filesystem::path& part : std::filesystem::path(group)) {
      folder /= part.relative_path();
      std::ifstream file(folder / (controller.empty() ? "memory.max" : "memory.limit_in_bytes"));
      if (size_t limit = 0; file >> limit) lowest = std::min(lowest, limit);  // "max" is no number
    }
  }
  return lowest;
}

// The other half is for the partitions, the metadata and the page cache.
MemoryBudget memory_budget(const SettingValues& node, size_t nodes_in_process) {
  if (const auto size = node.find(settings::kMemoryBudgetBytes)) return MemoryBudget(static_cast<size_t>(*size));
  const size_t machine = static_cast<size_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return MemoryBudget(
      std::max(MemoryBudget::kSizeMin, std::min(machine, cgroup_memory_limit()) / 2 / nodes_in_process));
}

}  // namespace ottla
