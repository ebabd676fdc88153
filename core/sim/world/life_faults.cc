// The faults of a life: networks, clocks and disks that cause trouble, processes and machines that end.
#include <algorithm>

#include "core/sim/world/workloads/simulation_run.h"

namespace ottla::sim {

bool SimulationRun::syncs_failed(size_t node) {
  SimMachine& machine = world_.machine(node);
  uint64_t count = 0;
  for (size_t i = 0; i < machine.disk_count(); ++i) count += machine.disk(i).faults().hit_count();
  return count > machines_[node].failed_syncs_noted;
}

// Called when the machine restarts. Its cache is gone, and with it the pages that no disk has.
void SimulationRun::note_failed_syncs(size_t node) {
  SimMachine& machine = world_.machine(node);
  machines_[node].failed_syncs_noted = 0;
  for (size_t i = 0; i < machine.disk_count(); ++i)
    machines_[node].failed_syncs_noted += machine.disk(i).faults().hit_count();
}

Invariants::PartitionFilter SimulationRun::on(size_t node) const {
  return [this, node](const TopicPartition& partition) { return !is_cluster() || monitor_.is_on(node, partition); };
}

// Small faults, which come all the time.
void SimulationRun::nuisance() {
  const auto client = [this]() -> SimClient& {
    auto at = world_.clients().begin();
    std::advance(at, static_cast<std::ptrdiff_t>(prng_.below(world_.clients().size())));
    return *at;
  };
  SimMachine& machine = world_.machine(some_machine());
  const auto some_disk = [&] { return prng_.below(machine.disk_count()); };
  switch (prng_.below(disk_trouble_ ? 6 : 4)) {
    case 0: ++outcome_.drops; return client().drop_connections();
    case 1: return client().pause(Duration::from_ms(prng_.between(1, 300)));
    case 2: return machine.wall().jump(Duration::from_ms(prng_.between(-5000, 5000)));
    case 3: return machine.disk(some_disk()).drop_cache();
    case 4: {
      ++outcome_.disk_full;
      world_.trace().tell(machine.options().node, "has hardly any space on a disk");
      const size_t index = some_disk();
      SimDisk& disk = machine.disk(index);
      const auto space = disk.space();
      if (!space.ok()) return;
      disk.set_capacity(space.value().capacity - space.value().available + prng_.between(0, 20'000));
      world_.clock().after(Duration::from_ms(prng_.between(5, 400)),
                           [&machine, index] { machine.disk(index).set_capacity(SimDiskOptions().capacity); });
      return;
    }
    default:
      ++outcome_.failed_syncs;
      world_.trace().tell(machine.options().node, "one of its next syncs fails");
      return machine.disk(some_disk())
          .faults()
          .add({.operation = IoOperation::sync, .nth = 1 + prng_.below(20), .path_contains = ".log"});
  }
}

// A coordinator whose log's disk failed twice in a row stays out of service until the broker is started again, as an
// operator would do.
void SimulationRun::look_after_coordinators(size_t node) {
  SimMachine& machine = world_.machine(node);
  if (!machine.ready() || machine.stopping()) return;
  const std::string trouble = machine.broker().coordinator_trouble();
  if (trouble.empty()) return;
  for (size_t i = 0; i < machine.disk_count(); ++i) {
    if (!machine.disk(i).has_power()) return;  // the machine is about to end anyway
  }
  if (!disk_trouble_) return invariants_.report_violation("a coordinator is out of service, though no disk failed: " + trouble);
  power_cut(node);
}

// The broker says that it cannot go on. A disk that refuses to sync is a good reason, and a restart helps.
void SimulationRun::give_up(size_t node) {
  if (!syncs_failed(node)) {
    return invariants_.report_violation("the broker gave up, though no sync failed: " +
                           world_.machine(node).broker().failed()->text);
  }
  power_cut(node);
}

// Connections end too. Answers that were on their way might promise what the disk does not have.
void SimulationRun::power_cut(size_t node) {
  ++outcome_.power_cuts;
  ++machines_[node].power_cuts;
  machines_[node].is_doomed = false;
  note_failed_syncs(node);
  world_.machine(node).cut_power();
  if (is_cluster()) monitor_.lost_power(node);
  const auto bears_it = [this](const TopicPartition& partition) {
    return is_cluster() && monitor_.bears_losses(partition);
  };
  const Invariants::PartitionFilter is_here = on(node);
  invariants_.process_was_killed(world_.clock().now(),
                               [&](const TopicPartition& one) { return is_here(one) && bears_it(one); });
  invariants_.power_was_cut(world_.clock().now(),
                          [&](const TopicPartition& one) { return is_here(one) && !bears_it(one); });
  for (SimClient& client : world_.clients()) client.drop_connections_to(world_.machine(node));
  restart(node);
}

void SimulationRun::kill(size_t node) {
  // After a failed sync the cache shows data that the disk may never get. The process knows and would write it again.
  // If it is killed, the next process trusts the cache, and no broker could do better; so the machine ends with it.
  if (syncs_failed(node)) return power_cut(node);
  ++outcome_.kills;
  world_.machine(node).kill();
  invariants_.process_was_killed(world_.clock().now(), on(node));
  restart(node);
}

void SimulationRun::restart(size_t node) {
  const int64_t longest_us = prng_.chance(1, 3) ? is_cluster() ? 4'000'000 : 2'000'000 : 20'000;
  world_.clock().after(Duration::from_us(prng_.between(1, longest_us)), [this, node] {
    SimMachine& machine = world_.machine(node);
    // What a single node's file says of it has no effect on a cluster.
    if (is_cluster()) machine.write_setting("min.insync.replicas", std::to_string(prng_.between(1, 3)));
    if (!machine.running() && !machine.start()) invariants_.report_violation("the broker does not start: " + machine.trouble());
  });
}

void SimulationRun::suffer(Fault fault, size_t node) {
  SimMachine& machine = world_.machine(node);
  const uint64_t& cuts = machines_[node].power_cuts;
  const uint64_t cuts_before = cuts;
  switch (fault) {
    case Fault::power_cut: return power_cut(node);
    case Fault::power_cut_in_a_change:
      machines_[node].is_doomed = true;
      machine.cut_power_after(prng_.below(60), prng_.below(machine.disk_count()));
      world_.run_until([&] { return cuts > cuts_before; }, Duration::from_s(1));
      if (cuts == cuts_before) power_cut(node);
      return;
    case Fault::kill: return kill(node);
    case Fault::stop:
      ++outcome_.stops;
      machine.stop(Duration::from_ms(prng_.between(0, 500)));
      if (!wait([&] { return !machine.running(); }, "the broker does not stop")) return;
      if (cuts > cuts_before) return;  // it gave up instead, and was started again
      // A stop does not save a log whose disk failed twice. The machine must start again too.
      if (syncs_failed(node)) return power_cut(node);
      return restart(node);
  }
}

}  // namespace ottla::sim
