#include "core/sim/world/workloads/workloads.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>

#include "core/sim/world/tests/seeds_testing.h"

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
};

uint64_t from_environment(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

// `make sim` sets other seeds by OTTLA_SEEDS and OTTLA_FIRST_SEED. OTTLA_TRACE=1 prints all that happens.
// OTTLA_DISKS=1 takes only the seeds in which disks are replaced in turn.
TEST(Simulation, violates_no_invariant_in_any_seed) {
  const uint64_t first = from_environment("OTTLA_FIRST_SEED", 1);
  const uint64_t count = from_environment("OTTLA_SEEDS", kDefaultSeeds);
  const TraceSink print = [](const TraceLine& line) { std::puts(text_of(line).c_str()); };
  const TraceSink trace = from_environment("OTTLA_TRACE", 0) != 0 ? print : nullptr;
  RunOutcome all;
  const bool only_disks = from_environment("OTTLA_DISKS", 0) != 0;
  uint64_t run_count = 0;
  for (uint64_t seed = first; run_count < count && !HasFailure(); ++seed) {
    const RunProfile& profile = profile_of(seed);
    const RunOptions options{
        .machine_count = profile.machine_count, .replication_factor = profile.replication_factor, .trace = trace};
    if (only_disks && !has_rolling_disk_replacement(seed, options)) continue;
    ++run_count;
    const RunOutcome one = profile.run(seed, options);
    SCOPED_TRACE("To repeat it: " + profile.command(seed) + "\nor in Python: " + profile.python(seed));
    EXPECT_EQ(one.violation, "") << "The last log lines and disk operations:\n" << one.diagnostics;
    EXPECT_GE(one.operations, 500U);
    EXPECT_GE(one.faults(), 2U);
    all.add(one);
  }
  std::printf("%lu runs: %s\n", static_cast<unsigned long>(run_count), all.text().c_str());
  if (count < kCoverageSeeds || only_disks || HasFailure()) return;
  for (const char* what : kRequiredEvents) EXPECT_GT(all.done[what], 0U) << what;
}

// All nodes lose power just after a deletion. The new leader has the records again, and one replica is empty.
TEST(Simulation, fills_an_empty_replica_after_a_deletion_was_lost) {
  constexpr uint64_t kSeed = 8660;
  const RunProfile& profile = profile_of(kSeed);
  EXPECT_EQ(
      profile.run(kSeed, {.machine_count = profile.machine_count, .replication_factor = profile.replication_factor})
          .violation,
      "");
}

// A broker leads __consumer_offsets for a moment, too short to load it, and again three seconds later.
TEST(Simulation, rejects_commits_that_wait_for_a_load_when_the_leadership_ends) {
  constexpr uint64_t kSeed = 1031;
  const RunProfile& profile = profile_of(kSeed);
  EXPECT_EQ(
      profile.run(kSeed, {.machine_count = profile.machine_count, .replication_factor = profile.replication_factor})
          .violation,
      "");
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
