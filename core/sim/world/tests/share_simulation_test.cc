// The share workload has seeds of its own. `make sim-queues` runs more.
#include <gtest/gtest.h>

#include <cstdio>

#include "core/base/tests/environment_testing.h"
#include "core/sim/world/tests/seeds_testing.h"

namespace ottla::sim {
namespace {

// So many seeds contain each event of kShareEvents.
constexpr uint64_t kShareSeeds = 200;

// Events that the runs must cover. Without them a clean result would prove little.
constexpr const char* kShareEvents[] = {
    "redeliveries after a release",
    "redeliveries after an expiry",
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
    "dead-letter topics repaired",
    "aborted transactions skipped",
    "queues compacted",
    "gaps acquired",
    "records deleted before their delivery",
    "offsets delivered again with another record",
    "offsets reused after an unclean election",
    "resets",
    "coordinators' partitions compacted",
    "changes of leaders",
    "one-way partitions",
    "nodes isolated",
};

// The divisor shares no factor with those by which a seed chooses its faults.
RunProfile share_profile_of(uint64_t seed) {
  const uint64_t place = seed * 7 % 17;
  if (place < 10) return {"queues", 1, 1, 0};
  return {"queues", place == 16 ? 5U : 3U, place < 13 ? 1 : 3, 0};
}

RunOutcome run_share_seed(uint64_t seed) {
  const RunProfile profile = share_profile_of(seed);
  return profile.run(seed, {.machine_count = profile.machine_count,
                            .replication_factor = profile.replication_factor,
                            .trace = trace_from_environment()});
}

TEST(ShareSimulation, violates_no_invariant_in_any_seed) {
  const uint64_t first = first_seed();
  const uint64_t count = seed_count(kShareSeeds);
  RunOutcome all;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const RunOutcome outcome = run_share_seed(seed);
    ASSERT_EQ(outcome.violation, "") << "To repeat it: " << share_profile_of(seed).command(seed) << "\n"
                                     << outcome.diagnostics;
    all.add(outcome);
  }
  std::printf("%lu runs: %s\n", static_cast<unsigned long>(count), all.text().c_str());
  if (count < kShareSeeds) return;
  for (const char* what : kShareEvents) EXPECT_GT(all.done[what], 0U) << what;
}

TEST(ShareSimulation, is_a_function_of_its_seed) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    EXPECT_EQ(run_share_seed(seed).trace_hash, run_share_seed(seed).trace_hash) << "seed " << seed;
  }
}

}  // namespace
}  // namespace ottla::sim
