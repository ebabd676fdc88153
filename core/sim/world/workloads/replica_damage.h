// Flips bits in the segments of replicas, as a failing medium does.
//
// Each batch is hit at most once, and only while three replicas have it on disk. So no record may be lost. The batch is
// below the recovery point of its replica: above it, a log that loads after a crash takes damage for a torn tail.
#pragma once

#include <set>
#include <utility>

#include "core/sim/world/invariants/cluster_monitor.h"

namespace ottla::sim {

class ReplicaDamage {
 public:
  ReplicaDamage(World& world, const ClusterMonitor& monitor) : world_(world), monitor_(monitor) {}

  // Damages one replica of the partition, and returns its broker. kNoBroker: none has such a batch at the moment.
  BrokerId inject(const TopicPartition& partition, Prng& prng);
  [[nodiscard]] size_t count() const { return damaged_.size(); }

 private:
  SimMachine& machine_of(BrokerId id) { return world_.machine(static_cast<size_t>(id.value()) - 1); }
  // What is committed, and on the disks of three replicas, ends here.
  Offset safe_end(const TopicPartition& partition);

  World& world_;
  const ClusterMonitor& monitor_;
  std::set<std::pair<TopicPartition, Offset>> damaged_;
};

}  // namespace ottla::sim
