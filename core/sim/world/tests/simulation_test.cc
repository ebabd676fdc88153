#include "core/sim/world/workloads/workloads.h"

#include <gtest/gtest.h>

#include <cstdio>

#include "core/base/tests/environment_testing.h"
#include "core/sim/world/tests/seeds_testing.h"
#include "core/sim/world/workloads/aimed_faults.h"

namespace ottla::sim {
namespace {

constexpr uint64_t kDefaultSeeds = 1'000;
// So many seeds contain each event of kRequiredEvents: the rarest ones happen about a hundred times in 1,000 seeds.
constexpr uint64_t kCoverageSeeds = 400;

// Events that the runs must cover. Without them a clean result would prove little.
constexpr const char* kRequiredEvents[] = {
    "elections",
    "truncations",
    "snapshots sent",
    "changes of voters",
    "voters changed by an admin client",
    "one-way partitions",
    "disks lost",
    "disks with records lost",
    "disks replaced in turn",
    "topics created",
    "deletions",
    "ISR changes",
    "changes of leaders",
    "reassignments",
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
    "double failovers",
    "failovers that a follower misses",
    "bits flipped under a running process",
    "damaged replicas copied",
    "replicas repaired",
    "full disks noticed",
    "failed disks noticed",
    "rebuilds of dead nodes",
    "automatic balances",
    "drains completed",
    "drains cancelled",
    "older copies noticed",
    "deleted folders noticed",
    "nodes cut off from clients",
    "lost metadata logs noticed",
    "stalled disks noticed",
    "isolated nodes noticed",
    "wrong clocks noticed",
    "quorum recoveries with one node",
    "quorum recoveries with all nodes",
};

// `make sim` runs other seeds. OTTLA_TRACE=1 prints all that happens.
// OTTLA_DISKS=1 takes only the seeds in which disks are replaced in turn.
TEST(Simulation, violates_no_invariant_in_any_seed) {
  const uint64_t first = first_seed();
  const uint64_t count = seed_count(kDefaultSeeds);
  const TraceSink trace = trace_from_environment();
  RunOutcome all;
  const bool only_disks = from_environment("OTTLA_DISKS", 0) != 0;
  uint64_t run_count = 0;
  for (uint64_t seed = first; run_count < count && !HasFailure(); ++seed) {
    const RunProfile& profile = profile_of(seed);
    const RunOptions options{
        .machine_count = profile.machine_count, .replication_factor = profile.replication_factor, .trace = trace};
    if (only_disks && !has_rolling_disk_replacement(seed, options)) continue;
    ++run_count;
    const RunOutcome outcome = profile.run(seed, options);
    SCOPED_TRACE("To repeat it: " + profile.command(seed) + "\nor in Python: " + profile.python(seed));
    EXPECT_EQ(outcome.violation, "") << "The last log lines and disk operations:\n" << outcome.diagnostics;
    EXPECT_GE(outcome.operations, 500U);
    EXPECT_GE(outcome.faults(), 2U);
    all.add(outcome);
  }
  std::printf("%lu runs: %s\n", static_cast<unsigned long>(run_count), all.text().c_str());
  if (count < kCoverageSeeds || only_disks || HasFailure()) return;
  for (const char* what : kRequiredEvents) EXPECT_GT(all.done[what], 0U) << what;
  for (size_t aim = 0; aim < AimedFaults::kAimCount; ++aim) {
    const std::string what = AimedFaults::counter_of(static_cast<AimedFaults::Aim>(aim));
    EXPECT_GT(all.done[what], 0U) << what;
  }
}

// This workload has seeds of its own.
TEST(Simulation, violates_no_invariant_of_the_schema_registry) {
  constexpr RunProfile kSchemaProfiles[] = {
      {"schemas", 3, 3, 0}, {"schemas", 1, 1, 0}, {"schemas", 5, 3, 0}, {"schemas", 3, 1, 0}};
  const uint64_t first = first_seed();
  RunOutcome all;
  for (uint64_t seed = first; seed < first + seed_count(24); ++seed) {
    const RunProfile& profile = kSchemaProfiles[seed % std::size(kSchemaProfiles)];
    const RunOptions options{.machine_count = profile.machine_count, .replication_factor = profile.replication_factor};
    const RunOutcome outcome = profile.run(seed, options);
    ASSERT_EQ(outcome.violation, "") << "To repeat it: " << profile.command(seed) << "\n" << outcome.diagnostics;
    if (seed < first + 2) {
      EXPECT_EQ(outcome.trace_hash, profile.run(seed, options).trace_hash) << profile.command(seed);
    }
    all.add(outcome);
  }
  std::printf("%s\n", all.text().c_str());
  for (const char* what : {"hard deletions of schemas", "incompatible schemas", "partitions of schemas compacted",
                           "stale registry responses", "registry requests that failed", "changes of leaders"}) {
    EXPECT_GT(all.done[what], 0U) << what;
  }
}

TEST(Simulation, is_a_function_of_its_seed) {
  for (const RunProfile& profile : run_profiles()) {
    SCOPED_TRACE(std::string(profile.name) + " on " + std::to_string(profile.machine_count) + " machine(s) with " +
                 std::to_string(profile.replication_factor) + " replica(s)");
    const RunOptions options{.machine_count = profile.machine_count, .replication_factor = profile.replication_factor};
    for (uint64_t seed = 1; seed <= 3; ++seed) {
      const RunOutcome once = profile.run(seed, options);
      const RunOutcome again = profile.run(seed, options);
      EXPECT_EQ(once.trace_hash, again.trace_hash) << "seed " << seed << ": " << once.text() << "\n" << again.text();
    }
    EXPECT_NE(profile.run(1, options).trace_hash, profile.run(2, options).trace_hash);
  }
}

}  // namespace
}  // namespace ottla::sim
