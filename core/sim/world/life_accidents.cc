// What befalls one of several machines and the links between them, at any moment. None of this waits for anything.
#include "core/sim/world/workloads/simulation_run.h"

namespace ottla::sim {

// Called after every turn of a node.
void SimulationRun::look(size_t node) {
  const bool is_new_epoch = monitor_.look(node);
  const BrokerId leader = monitor_.take_tested_leader();
  SimMachine& machine = world_.machine(node);
  if (machines_[node].has_new_disk && machine.ready() && !machine.broker().quorum().is_voter) {
    invariants_.report_violation("node " + std::to_string(node + 1) + " serves with a new disk before it votes again");
  }
  if (!accidents_.has_value()) return;
  if (replaces_disks_ && lost_disk() && node == last_wiped_) {
    world_.clock().after(Duration(), [this] { lose_next_disk(); });
  }
  const auto later = [&](size_t victim, int64_t longest_us, void (SimulationRun::*end)(size_t)) {
    world_.clock().after(Duration::from_us(prng_.between(0, longest_us)), [this, victim, end] {
      const bool can_end = world_.machine(victim).running() && !machines_[victim].is_doomed;
      if (accidents_.has_value() && can_end) (this->*end)(victim);
    });
  };
  // What a node has just promised in an election is what it may forget.
  if (is_new_epoch && prng_.chance(1, 4)) later(node, 2'000, &SimulationRun::power_cut);
  // What a new leader has just got from producers, they send to the next one. And a copy that has just joined may be
  // the next leader.
  if (leader == kNoBroker || !prng_.chance(1, 40)) return;
  later(static_cast<size_t>(leader.value()) - 1, prng_.chance(1, 2) ? 1'000 : 20'000, &SimulationRun::kill);
}

void SimulationRun::accident() {
  const size_t count = world_.machine_count();
  const size_t node = prng_.below(count);
  const size_t other = (node + 1 + prng_.below(count - 1)) % count;
  SimMachine& machine = world_.machine(node);
  SimLinks& links = world_.links();
  const BrokerId here = machine.options().node;
  const BrokerId there = world_.machine(other).options().node;
  const auto can_end = [&](size_t each) { return world_.machine(each).running() && !machines_[each].is_doomed; };
  if (has_bad_disk_ && !lost_disk() && prng_.chance(1, 2)) return lose_first_disk(node);
  switch (prng_.below(13)) {
    case 0:
    case 1: return can_end(node) ? kill(node) : void();
    case 2:
    case 3: return can_end(node) ? power_cut(node) : void();
    case 4:
      if (!prng_.chance(1, 3)) return;
      for (size_t each = 0; each < count; ++each) {
        if (can_end(each)) power_cut(each);
      }
      return;
    case 5: return machine.running() ? machine.pause(Duration::from_ms(prng_.between(1, 3'000))) : void();
    case 6:
    case 7:
      ++outcome_.done["one-way cuts"];
      links.cut(here, there);
      return mend_later();
    case 8: cut_off(node); return mend_later();
    case 9: links.refuse(here, true); return mend_later();
    case 10: ++outcome_.done["links dropped"]; return links.drop(here, there);
    case 11: return lose_first_disk(node);
    default: return links.mend();
  }
}

void SimulationRun::mend_later() {
  world_.clock().after(Duration::from_ms(prng_.between(1, 6'000)), [this] { world_.links().mend(); });
}

void SimulationRun::cut_off(size_t node) {
  ++outcome_.done["nodes cut off"];
  const BrokerId here = world_.machine(node).options().node;
  for (size_t other = 0; other < world_.machine_count(); ++other) {
    if (other == node) continue;
    world_.links().cut(here, world_.machine(other).options().node);
    world_.links().cut(world_.machine(other).options().node, here);
  }
}

// Not before the cluster has formed. Lives with several replicas have waited for that at their beginning.
void SimulationRun::lose_first_disk(size_t node) {
  if (!spares_a_disk() || lost_disk() || machines_[node].is_doomed || !world_.machine(node).running()) return;
  if (options_.replication_factor == 1 && !monitor_.disagreement().empty()) return;
  lose_disk(node);
}

// It waits only for what an operator sees: the node with the new disk answers, and its Metadata shows full ISRs.
void SimulationRun::lose_next_disk() {
  SimMachine& last = world_.machine(last_wiped_);
  if (!accidents_.has_value() || disks_lost_ == kDisksInTurn || !last.ready()) return;
  const size_t node = (last_wiped_ + 1) % world_.machine_count();
  if (machines_[node].is_doomed || !world_.machine(node).running()) return;
  if (!ClusterMonitor::unhealthy_partition(*last.broker().image()).empty()) return;
  ++outcome_.done["disks replaced in turn"];
  lose_disk(node);
}

void SimulationRun::lose_disk(size_t node) {
  ++disks_lost_;
  last_wiped_ = node;
  machines_[node].has_new_disk = true;
  ++outcome_.done[invariants_.acknowledged_count() > 0 ? "disks with records lost" : "disks lost"];
  power_cut(node);
  world_.replace_disks(node);
  note_failed_syncs(node);
}

}  // namespace ottla::sim
