// Flips bits in the segments of replicas, as a failing medium does.
//
// Each batch is hit at most once, and only while three replicas have it on disk. So no record may be lost. The batch is
// below the recovery point of its replica: above it, a log that loads after a crash takes damage for a torn tail.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "core/sim/world/invariants/cluster_monitor.h"

namespace ottla::sim {

class ReplicaDamage {
 public:
  ReplicaDamage(World& world, const ClusterMonitor& monitor) : world_(world), monitor_(monitor) {}

  struct Flip {
    size_t node = 0;
    // The process may be about to send the page that it has checked, or brings it back from the disk by an append.
    bool is_unnoticeable = false;
  };
  // Damages one replica of the partition. Nothing: none has such a batch at the moment.
  std::optional<Flip> inject(const TopicPartition& partition, Prng& prng);
  // Whether this report of a loss is about a damaged batch that compaction has changed or removed on all other replicas.
  // If those are damaged, too, no broker can know that. The workloads still check that no record is missing.
  bool explains_loss(const ReportedEvent& loss);

 private:
  struct Damaged {
    BrokerId node;
    // The checksum of the batch before it was damaged.
    uint32_t checksum = 0;
    bool is_compacted = false;
  };

  bool has_intact_copy(const TopicPartition& partition, const Damaged& damaged);
  // What is committed, and on the disks of three replicas, ends here.
  Offset safe_end(const TopicPartition& partition);

  World& world_;
  const ClusterMonitor& monitor_;
  std::map<std::pair<TopicPartition, Offset>, Damaged> damaged_;
};

}  // namespace ottla::sim
