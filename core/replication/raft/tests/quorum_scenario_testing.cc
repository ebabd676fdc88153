#include "core/replication/raft/tests/quorum_scenario_testing.h"

#include <utility>

namespace ottla::raft_testing {

QuorumOptions small_segments() {
  QuorumOptions options;
  options.segment_size_max = 400;
  return options;
}

void run_scenario(QuorumWorld& world, uint64_t steps_max) {
  const auto settle = [&] {
    while (steps_max > 0 && world.disk.has_power() && world.step()) --steps_max;
    return steps_max > 0 && world.disk.has_power();
  };
  for (size_t i = 0; i < kScenarioAppends; ++i) {
    if (!settle() || !world.append("value " + std::to_string(i))) return;
    if (i % 3 == 1) continue;  // so that two appends share a sync
    if (!settle()) return;
    if (i % 8 == 7 && world.save_snapshot() && !settle()) return;
    if (i == kScenarioAppends / 2) world.kill();
  }
  settle();
}

std::string check_after(QuorumWorld& world) {
  if (!world.lead()) return "does not lead: " + world.check();
  if (auto wrong = world.check(); !wrong.empty()) return wrong;
  if (!world.append("after")) return "takes nothing any more";
  world.settle();
  if (!world.acknowledged.empty() && world.acknowledged.rbegin()->second != "after") return "does not commit any more";
  world.save_snapshot();
  world.settle();
  world.crash();
  if (!world.lead()) return "does not lead again: " + world.check();
  return world.check();
}

std::string interrupt_scenario_everywhere(uint64_t seed, size_t& count) {
  for (uint64_t changes = 0;; ++changes, ++count) {
    QuorumWorld world(seed, small_segments());
    world.disk.cut_power_after(changes);
    run_scenario(world);
    const bool cut = !world.disk.has_power();
    world.crash();
    if (auto wrong = check_after(world); !wrong.empty()) {
      return "power cut after " + std::to_string(changes) + " changes: " + wrong;
    }
    if (!cut) break;
  }
  for (uint64_t steps = 1;; ++steps, ++count) {
    QuorumWorld world(seed, small_segments());
    run_scenario(world, steps);
    const bool whole = world.acknowledged.size() == kScenarioAppends;
    world.kill();
    if (auto wrong = check_after(world); !wrong.empty()) {
      return "killed after " + std::to_string(steps) + " steps: " + wrong;
    }
    if (whole) return {};
  }
}

std::string run_random_faults(uint64_t seed, int acts, size_t& acknowledged_count) {
  sim::SimDiskOptions disk;
  disk.would_block_per_mille = seed % 3 == 0 ? 200 : 0;
  QuorumWorld world(seed, small_segments(), disk);
  std::string history;
  // After a failed sync the cache shows data that is not on disk. The process knows, and writes it again. If it is
  // killed before that, the next one cannot know, and no log could guarantee more. So this must be a power cut.
  bool sync_may_fail = false;
  const auto end_process = [&] {
    if (!std::exchange(sync_may_fail, false)) return world.kill();
    world.disk.faults().clear();
    world.crash();
  };
  const auto wrong = [&](const std::string& what) {
    return "seed " + std::to_string(seed) + ":" + history + ": " + what + "\n" + world.lines.text();
  };
  for (int act = 0; act < acts; ++act) {
    const uint64_t roll = world.prng.below(100);
    if (roll < 45) {
      history += world.append("act " + std::to_string(act)) ? " append" : " (append)";
    } else if (roll < 75) {
      for (uint64_t left = world.prng.below(12); left > 0; --left) world.step();
    } else if (roll < 83) {
      history += world.save_snapshot() ? " snapshot" : " (snapshot)";
    } else if (roll < 87) {
      history += " crash";
      world.crash();
      sync_may_fail = false;
      world.disk.faults().clear();
    } else if (roll < 90) {
      history += " kill";
      end_process();
    } else if (roll < 92 && world.lead()) {
      history += " restart";
      world.settle();
      sync_may_fail ? end_process() : world.restart();
    } else if (roll < 95) {
      history += " cut";
      world.disk.cut_power_after(world.prng.below(20));
    } else if (roll < 97) {
      history += " fault";
      constexpr IoOperation kFailing[] = {IoOperation::write,  IoOperation::sync,   IoOperation::create,
                                          IoOperation::rename, IoOperation::unlink, IoOperation::sync_directory};
      const IoOperation failing = kFailing[world.prng.below(std::size(kFailing))];
      sync_may_fail |= failing == IoOperation::sync;
      world.disk.faults().add({.operation = failing, .nth = 1 + world.prng.below(4), .code = IoError::no_space});
    } else {
      history += " pass";
      world.pass(Duration::from_s(static_cast<int64_t>(world.prng.below(100))));
    }
    if (!world.disk.has_power()) {
      history += " no-power";
      world.crash();
    }
    if (!world.running()) {
      world.disk.faults().clear();
      world.start();
    }
    // Acknowledged values are checked only in the end: the consumer may not have read everything yet.
    if (world.running() && !world.quorum().failure().empty()) {
      // A failure that cannot be repaired takes the log offline. The consumer is notified, and everything is there
      // after a restart.
      world.disk.faults().clear();
      history += " failure";
      end_process();
    }
  }
  world.disk.faults().clear();
  world.disk.cut_power_after(UINT64_MAX);
  if (world.disk.has_power()) world.settle();
  if (!world.disk.has_power()) world.crash();
  if (!world.running() || !world.quorum().failure().empty()) end_process();
  if (!world.lead()) return wrong("does not lead: " + world.check());
  if (auto what = world.check(); !what.empty()) return wrong(what);
  world.crash();
  if (auto what = check_after(world); !what.empty()) return wrong(what);
  acknowledged_count += world.acknowledged.size();
  return {};
}

}  // namespace ottla::raft_testing
