// Runs the simulator with seed after seed. `make sim`, CTest and the mutants choose the seeds:
//
//   OTTLA_FIRST_SEED, OTTLA_SEEDS                              where to begin, and how many to run
//   OTTLA_WORKLOAD, OTTLA_NODES, OTTLA_REPLICATION_FACTOR      skip the seeds that draw another
//   OTTLA_FAULTS                                               skip those whose plan lacks one of these, as kill,pause
//   OTTLA_SETTING                                              a setting for all nodes, as name=value
//   OTTLA_JOBS                                                 how many seeds run at a time
//   OTTLA_TRACE=1                                              print every event
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <mutex>
#include <sstream>
#include <thread>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/sim/world/tests/seeds_testing.h"

namespace ottla::sim {
namespace {

// Without these events a clean result would prove little. So many seeds in a row must have the common ones.
constexpr uint64_t kCommonSeeds = 150;
constexpr const char* kCommonEvents[] = {
    "elections",
    "topics created",
    "deletions",
    "ISR changes",
    "changes of leaders",
    "zombies' commits refused",
    "commits fetched from other nodes",
    "transactional offset commits",
    "changes of a group's protocol",
    "commits of our consumer",
    "poll timeouts of our consumer",
    "coordinators' partitions compacted",
    "late requests refused",
    "empty transactions",
    "new producer ids",
    "drains completed",
    "hard deletions of schemas",
    "incompatible schemas",
    "partitions of schemas compacted",
    "stale registry responses",
    "redeliveries after a release",
    "redeliveries after the end of a session",
    "redeliveries after a back-off",
    "redeliveries after a load",
    "locks renewed",
    "acknowledgements refused",
    "acknowledgements in doubt",
    "acknowledgements without effect",
    "sessions moved to a new connection",
    "fetches rounded up to a batch",
    "dead letters of rejected records",
    "dead letters of exhausted records",
    "resets",
    "blocks committed",
    "pages of pages",
    "roots with a raised start",
    "roots with pending markers",
    "objects swept",
    "replicas with history only in the bucket",
    "remote reads",
    "searches in tiered partitions",
    "aborted batches in the bucket",
    "records read from an attached copy",
    "halted partitions resumed",
};
// So many must also have the rare ones, each event of the nodes, and each fault in each workload.
constexpr uint64_t kRareSeeds = 2'000;
constexpr const char* kRareEvents[] = {
    "quorum recoveries with one node",
    "older copies with the metadata log",
    "drains cancelled",
    "aborted transactions skipped",
    "queues compacted",
    "gaps acquired",
    "records deleted before their delivery",
    "offsets delivered again with another record",
    "offsets reused after an unclean election",
    "dead-letter topics repaired",
    "redeliveries after an expiry",
    "logs restarted at the upload offset",
    "caches of the bucket emptied",
    "remote reads failed",
};

void expect_coverage(const Coverage& coverage, size_t run_count) {
  if (run_count < kCommonSeeds) return;
  for (const char* event : kCommonEvents) EXPECT_GT(coverage.runs_with(event), 0U) << event;
  EXPECT_LE(coverage.runs_with(Exemption::slow_under_faults), run_count / 10);
  if (run_count < kRareSeeds) return;
  EXPECT_EQ(coverage.missing_workload_pairs(), std::vector<std::string>());
  for (const char* event : kRareEvents) EXPECT_GT(coverage.runs_with(event), 0U) << event;
  for (size_t at = 0; at < std::size(kNodeEvents); ++at) {
    // These two need an exemption.
    if (NodeEvent(at) == NodeEvent::records_lost || NodeEvent(at) == NodeEvent::truncation_refused) continue;
    // This one is a violation.
    if (NodeEvent(at) == NodeEvent::replicas_differ) continue;
    EXPECT_GT(coverage.runs_with(std::string(kNodeEvents[at].name)), 0U) << kNodeEvents[at].name;
  }
}

std::string text_from_environment(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

void choose_seeds(std::vector<uint64_t>& seeds) {
  constexpr uint64_t kSkippedMax = 1'000'000;
  const std::string workload = text_from_environment("OTTLA_WORKLOAD");
  ASSERT_TRUE(workload.empty() || find_workload(workload) != nullptr)
      << "there is no workload " << workload << "; docs/internals/simulator.md lists them";
  std::vector<Fault> faults;
  std::istringstream names(text_from_environment("OTTLA_FAULTS"));
  for (std::string name; std::getline(names, name, ',');) {
    const auto* found = std::ranges::find(kFaults, name, &FaultInfo::name);
    ASSERT_NE(found, std::end(kFaults)) << "there is no fault " << name
                                        << "; docs/internals/simulator-tables.md lists them";
    faults.push_back(found->fault);
  }
  const auto fits = [](const char* name, uint64_t drawn) { return from_environment(name, drawn) == drawn; };
  for (uint64_t seed = first_seed(); seeds.size() < seed_count(10); ++seed) {
    ASSERT_FALSE(seeds.empty() && seed > first_seed() + kSkippedMax) << "no seed has this combination";
    const RunProfile profile = profile_of(seed);
    if (!workload.empty() && workload != profile.workload) continue;
    if (!fits("OTTLA_NODES", profile.broker_count) || !fits("OTTLA_REPLICATION_FACTOR", profile.replication_factor))
      continue;
    const FaultPlan plan(seed, profile);
    if (std::ranges::all_of(faults, [&](Fault fault) { return plan.has(fault); })) seeds.push_back(seed);
  }
  ASSERT_FALSE(seeds.empty()) << "the number of seeds must be at least 1";
}

thread_local uint64_t simulated_seed = 0;

void print_simulated_seed(const ottla::CrashReport& report) {
  std::printf("seed %lu: assertion failed: %s (%.*s) at %s:%d\n", static_cast<unsigned long>(simulated_seed),
              report.expression, static_cast<int>(report.context.size()), report.context.data(), report.file,
              report.line);
  std::fflush(stdout);
}

RunOutcome run_seed(uint64_t seed) {
  RunOptions options{.profile = profile_of(seed), .trace = trace_from_environment()};
  const std::string setting = text_from_environment("OTTLA_SETTING");
  if (const size_t equals = setting.find('='); equals != std::string::npos)
    options.settings[setting.substr(0, equals)] = setting.substr(equals + 1);
  simulated_seed = seed;
  return find_workload(options.profile.workload)(seed, options);
}

TEST(Simulation, violates_no_invariant_in_any_seed) {
  std::vector<uint64_t> seeds;
  ASSERT_NO_FATAL_FAILURE(choose_seeds(seeds));
  const CrashHook hook_before = set_crash_hook(print_simulated_seed);
  Coverage coverage;
  std::mutex mutex;
  std::atomic<size_t> next = 0;
  const auto work = [&] {
    for (size_t at = next++; at < seeds.size(); at = next++) {
      const RunOutcome outcome = run_seed(seeds[at]);
      const std::lock_guard lock(mutex);
      coverage.add(profile_of(seeds[at]), outcome);
      if (outcome.violation.empty()) continue;
      if (seeds.size() == 1) std::printf("The last log lines and disk operations:\n%s", outcome.diagnostics.c_str());
      ADD_FAILURE() << "seed " << seeds[at] << " (run " << at + 1 << "): " << outcome.violation
                    << "\nTo repeat it: " << replay_command(seeds[at]);
      if (GTEST_FLAG_GET(fail_fast)) next = seeds.size();
    }
  };
  std::vector<std::thread> others;
  while (others.size() + 1 < from_environment("OTTLA_JOBS", 1) && !trace_from_environment()) others.emplace_back(work);
  work();
  for (std::thread& other : others) other.join();
  set_crash_hook(hook_before);
  if (HasFailure() && GTEST_FLAG_GET(fail_fast)) return;
  if (seeds.size() >= 100) std::puts(coverage.report().c_str());
  if (seeds.back() - seeds.front() < seeds.size()) expect_coverage(coverage, seeds.size());
}

}  // namespace
}  // namespace ottla::sim
