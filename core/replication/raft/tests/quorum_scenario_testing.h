// A scenario for a metadata log, from an empty disk to its third snapshot. Tests interrupt it at every point.
#pragma once

#include "core/replication/raft/tests/quorum_testing.h"

namespace ottla::raft_testing {

// Options with small segments, so that snapshots make some of them obsolete.
QuorumOptions small_segments();

// Runs the scenario as far as the disk allows: appends, a snapshot after every few of them, and a restart in the
// middle. It stops after `steps_max` steps of jobs.
void run_scenario(QuorumWorld& world, uint64_t steps_max = UINT64_MAX);
inline constexpr size_t kScenarioAppends = 24;

// Checks a quorum after the scenario was interrupted and the node started again. Everything acknowledged must be there.
// It must lead, in a new epoch. It must take another value, and keep that through one more crash. Returns what is
// wrong, or nothing.
std::string check_after(QuorumWorld& world);

// Runs the scenario again and again: with a power cut after each change on disk, and with a kill after each step of a
// job. Returns the first thing that goes wrong, or nothing. `count` is raised by the number of runs.
std::string interrupt_scenario_everywhere(uint64_t seed, size_t& count);
// Runs random requests, faults, kills and crashes.
std::string run_random_faults(uint64_t seed, int acts, size_t& acknowledged_count);

}  // namespace ottla::raft_testing
