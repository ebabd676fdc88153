#include "cluster/server/node/config/resource_limits.h"

#include <gtest/gtest.h>

#include <fstream>
#include <map>

#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

size_t cgroup_limit_with(const std::map<std::string, std::string>& files,
                         size_t (*limit)(const std::filesystem::path&) = cgroup_memory_limit) {
  const TemporaryDirectory root;
  for (const auto& [name, text] : files) {
    std::filesystem::create_directories(std::filesystem::path(root / name).parent_path());
    std::ofstream(root / name) << text << "\n";
  }
  return limit(root / ".");
}

TEST(MemoryLimit, is_the_lowest_of_a_cgroup_and_its_parents) {
  EXPECT_EQ(cgroup_limit_with({{"proc/self/cgroup", "0::/a/b/c"},
                               {"sys/fs/cgroup/a/memory.max", "1000"},
                               {"sys/fs/cgroup/a/b/memory.max", "2000"},
                               {"sys/fs/cgroup/a/b/c/memory.max", "max"}}),
            1000U);
  EXPECT_EQ(cgroup_limit_with({}), SIZE_MAX);
}

TEST(MemoryLimit, of_a_container_is_at_the_top_of_its_tree) {
  EXPECT_EQ(cgroup_limit_with({{"proc/self/cgroup", "0::/"}, {"sys/fs/cgroup/memory.max", "3000"}}), 3000U);
  EXPECT_EQ(cgroup_limit_with({{"proc/self/cgroup", "5:cpu:/docker/1\n4:memory:/docker/1"},
                               {"sys/fs/cgroup/memory/memory.limit_in_bytes", "4000"}}),
            4000U);
}

TEST(CoreLimit, is_the_lowest_quota_rounded_up) {
  const auto cores = [](const std::map<std::string, std::string>& files) {
    return cgroup_limit_with(files, cgroup_core_limit);
  };
  EXPECT_EQ(cores({{"proc/self/cgroup", "0::/a/b"},
                   {"sys/fs/cgroup/a/cpu.max", "250000 100000"},
                   {"sys/fs/cgroup/a/b/cpu.max", "max 100000"}}),
            3U);
  EXPECT_EQ(cores({{"proc/self/cgroup", "5:cpu,cpuacct:/a\n4:cpuset:/a"},
                   {"sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1"},
                   {"sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000"},
                   {"sys/fs/cgroup/cpu/a/cpu.cfs_quota_us", "200000"},
                   {"sys/fs/cgroup/cpu/a/cpu.cfs_period_us", "100000"}}),
            2U);
  EXPECT_EQ(cores({{"proc/self/cgroup", "0::/"}, {"sys/fs/cgroup/cpu.max", "max 100000"}}), SIZE_MAX);
}

}  // namespace
}  // namespace ottla
