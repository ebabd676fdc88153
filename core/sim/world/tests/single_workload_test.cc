// Runs one workload with seed after seed, and stops at the first violation. Mutants choose the workload that exposes
// them (see .ci/mutants):
//
//   OTTLA_WORKLOAD            records, groups, transactions, cluster, schemas or queues
//   OTTLA_SEEDS               how many seeds, from 1 on
//   OTTLA_NODES               0 is the workload's default
//   OTTLA_REPLICATION_FACTOR
//   OTTLA_SETTING             one broker setting, as name=value
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "core/base/tests/environment_testing.h"
#include "core/sim/world/workloads/workloads.h"

namespace ottla::sim {
namespace {

TEST(SingleWorkload, violates_no_invariant) {
  const auto variable = [](const char* name, const char* otherwise) {
    const char* value = std::getenv(name);
    return std::string(value == nullptr ? otherwise : value);
  };
  const RunFunction run_seed = find_workload(variable("OTTLA_WORKLOAD", "records"));
  ASSERT_TRUE(run_seed != nullptr) << "unknown workload";
  RunOptions options{.machine_count = std::stoul(variable("OTTLA_NODES", "0")),
                     .replication_factor = std::stoi(variable("OTTLA_REPLICATION_FACTOR", "1")),
                     .acknowledged_min = 300};
  const std::string setting = variable("OTTLA_SETTING", "");
  if (const size_t equals = setting.find('='); equals != std::string::npos) {
    options.settings[setting.substr(0, equals)] = setting.substr(equals + 1);
  }
  const uint64_t count = seed_count(20);
  for (uint64_t seed = 1; seed <= count; ++seed) {
    const std::string violation = run_seed(seed, options).violation;
    ASSERT_TRUE(violation.empty()) << "seed " << seed << " of " << count << ": " << violation;
  }
}

}  // namespace
}  // namespace ottla::sim
