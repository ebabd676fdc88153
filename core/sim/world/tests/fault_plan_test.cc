#include "core/sim/world/faults/fault_plan.h"

#include <gtest/gtest.h>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/foundation/base/tests/generated_page_testing.h"
#include "core/sim/world/tests/seeds_testing.h"

namespace ottla::sim {
namespace {

TEST(FaultPlans, combine_all_that_is_not_excluded) {
  Coverage coverage;
  const std::vector<std::string> none;
  EXPECT_NE(coverage.missing_profile_pairs(), none);
  EXPECT_NE(coverage.missing_fault_pairs(), none);
  for (uint64_t seed = 1; seed <= 5'000; ++seed) {
    const FaultPlan plan(seed, profile_of(seed));
    RunOutcome planned;
    for (const FaultInfo& info : kFaults) planned.faults[info.fault] = plan.has(info.fault) ? 1 : 0;
    coverage.add(profile_of(seed), planned);
  }
  EXPECT_EQ(coverage.missing_profile_pairs(), none);
  EXPECT_EQ(coverage.missing_fault_pairs(), none);
}

TEST(FaultPlans, have_a_crash_and_nothing_that_is_excluded) {
  for (uint64_t seed = 1; seed <= 1'000; ++seed) {
    const RunProfile profile = profile_of(seed);
    const FaultPlan plan(seed, profile);
    ASSERT_FALSE(plan.faults(FaultInfo::Timing::crash).empty()) << seed;
    const auto has = [&](Fault fault) { return plan.has(fault); };
    for (const Exclusion& exclusion : exclusions()) {
      if (std::ranges::none_of(exclusion.faults, has)) continue;
      ASSERT_TRUE(std::ranges::none_of(exclusion.other_faults, has)) << plan.text();
      for (const std::string_view workload : exclusion.workloads) {
        ASSERT_NE(find_workload(workload), nullptr) << workload;
        ASSERT_NE(workload, profile.workload) << plan.text();
      }
    }
  }
}

// Each seed runs every workload, each on another size of cluster. Four seeds cover all profiles.
TEST(Simulation, is_a_function_of_its_seed) {
  const std::vector<RunProfile> profiles = run_profiles();
  const size_t size_count = profiles.size() / all_workloads().size();
  std::set<uint64_t> hashes;
  for (uint64_t seed = first_seed(); seed < first_seed() + seed_count(1); ++seed) {
    for (size_t at = 0; at < all_workloads().size(); ++at) {
      const RunOptions options{.profile = profiles[at * size_count + (seed + at + 1) % size_count]};
      const RunOutcome once = all_workloads()[at].run(seed, options);
      const RunOutcome again = all_workloads()[at].run(seed, options);
      EXPECT_EQ(once.trace_hash, again.trace_hash)
          << options.profile.workload << ", seed " << seed << ": " << once.text() << "\n"
          << again.text();
      EXPECT_TRUE(hashes.insert(once.trace_hash).second) << "two different runs have one hash";
    }
  }
}

std::string code_list(const std::vector<Fault>& faults, std::vector<std::string_view> names = {}) {
  for (const Fault fault : faults) names.push_back(name_of(fault));
  std::string list;
  for (const std::string_view name : names) list.append(list.empty() ? "`" : ", `").append(name).append("`");
  return list;
}

TEST(Pages, simulator_tables_are_up_to_date) {
  std::string page = R"(# The simulator's faults and exemptions

<!-- Generated from core/sim/world by `make docs-update`. -->

[The simulator](simulator.md#the-fault-plan) explains how a run uses these tables.

## Faults

A fault may need a *cluster* of three brokers, three *replicas* of each partition, or a *spare broker* beyond those.
*Copies* means a cluster in which no record is on only one disk. The chance is that of being in such a run's plan.

| Fault | Timing | Needs | Chance | What happens |
| --- | --- | --- | --- | --- |
)";
#define OTTLA_FAULT(name, timing, needs, percent, description) \
  page += "| `" #name "` | " #timing " | " #needs " | " #percent " % | " description " |\n";
#include "core/sim/world/faults/faults.inc"
#undef OTTLA_FAULT
  page += "\n## Excluded combinations\n\n| Faults | Never occur | Reason |\n| --- | --- | --- |\n";
  for (const Exclusion& exclusion : exclusions()) {
    page += "| " + code_list(exclusion.faults) + (exclusion.workloads.empty() ? " | with " : " | in ") +
            code_list(exclusion.other_faults, exclusion.workloads) + " | " + std::string(exclusion.reason) + " |\n";
  }
  page += "\n## Exemptions\n\n| Exemption | What is excused | Why |\n| --- | --- | --- |\n";
#define OTTLA_EXEMPTION(name, what, why) page += "| `" #name "` | " what " | " why " |\n";
#include "core/sim/world/invariants/exemptions.inc"
#undef OTTLA_EXEMPTION
  expect_current_page("docs/internals/simulator-tables.md", page);
}

}  // namespace
}  // namespace ottla::sim
