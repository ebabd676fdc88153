#include "cluster/server/node/config/resource_limits.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <vector>

#include "cluster/transport/net/thread.h"
#include "core/foundation/model/handles/node.h"

namespace ottla {
namespace {

// The folders of this process's cgroup and of those above it: in version 2, and in version 1 for that controller. A
// container sees its own cgroup at the top of the tree, whatever path the kernel reports.
std::vector<std::filesystem::path> cgroup_folders(const std::filesystem::path& root, const std::string& controller) {
  std::vector<std::filesystem::path> folders;
  std::ifstream groups(root / "proc/self/cgroup");
  for (std::string id, controllers, group;
       std::getline(groups, id, ':') && std::getline(groups, controllers, ':') && std::getline(groups, group);) {
    if (!controllers.empty() && ("," + controllers + ",").find("," + controller + ",") == std::string::npos) continue;
    std::filesystem::path folder = root / "sys/fs/cgroup" / (controllers.empty() ? "" : controller);
    for (const std::filesystem::path& part : std::filesystem::path(group))
      folders.push_back(folder /= part.relative_path());
  }
  return folders;
}

}  // namespace

size_t cgroup_memory_limit(const std::filesystem::path& root) {
  size_t lowest = SIZE_MAX;
  for (const std::filesystem::path& folder : cgroup_folders(root, "memory")) {
    for (const char* name : {"memory.max", "memory.limit_in_bytes"}) {
      if (size_t limit = 0; std::ifstream(folder / name) >> limit)
        lowest = std::min(lowest, limit);  // "max" is no number
    }
  }
  return lowest;
}

size_t cgroup_core_limit(const std::filesystem::path& root) {
  size_t lowest = SIZE_MAX;
  for (const std::filesystem::path& folder : cgroup_folders(root, "cpu")) {
    int64_t quota = 0;
    int64_t period = 0;
    if (!(std::ifstream(folder / "cpu.max") >> quota >> period)) {
      std::ifstream(folder / "cpu.cfs_quota_us") >> quota;
      std::ifstream(folder / "cpu.cfs_period_us") >> period;
    }
    if (quota > 0 && period > 0) lowest = std::min(lowest, static_cast<size_t>((quota + period - 1) / period));
  }
  return lowest;
}

size_t spare_cores(size_t nodes_in_process) {
  return std::max<size_t>(std::min(usable_core_count(), cgroup_core_limit()) / nodes_in_process, 1) - 1;
}

// The other half is for the partitions, the metadata and the page cache.
MemoryBudget memory_budget(const SettingValues& node, size_t nodes_in_process) {
  if (const auto size = node.find(settings::kMemoryBudgetBytes)) return MemoryBudget(static_cast<size_t>(*size));
  const size_t machine = static_cast<size_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return MemoryBudget(
      std::max(MemoryBudget::kSizeMin, std::min(machine, cgroup_memory_limit()) / 2 / nodes_in_process));
}

}  // namespace ottla
