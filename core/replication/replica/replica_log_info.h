// What brokers report of their logs with their heartbeats.
//
// The input of unclean recovery: when the ISR and the ELR of a partition are both empty, no replica can be elected
// cleanly. The brokers report where their logs end, and the controller or an operator elects the most complete one.
#pragma once

#include <utility>
#include <vector>

#include "core/metadata/image.h"

namespace ottla {

// A replica of such a partition.
struct ReplicaLogInfo {
  TopicId topic;
  PartitionIndex index;
  LeaderEpoch leader_epoch;  // of the partition, as the broker knows it
  LeaderEpoch last_epoch;    // of the last batch
  Offset log_end;
};

// What the controller needs to know of a broker's disks to plan moves.
struct DiskUsage {
  static constexpr size_t kLargestMax = 100;
  struct Partition {
    TopicId topic;
    PartitionIndex index;
    int64_t size = 0;
  };
  int64_t free_size = 0;             // that a plan may use
  int64_t usual_size = 0;            // the average of the other replicas
  std::vector<Partition> largest{};  // replicas
};

// The longest log of the newest epoch is the most complete.
inline bool is_more_complete(const ReplicaLogInfo& a, const ReplicaLogInfo& b) {
  return std::pair(a.last_epoch, a.log_end) > std::pair(b.last_epoch, b.log_end);
}

// Whether no replica can be elected cleanly any more. A single replica waits for its broker instead.
inline bool needs_unclean_recovery(const PartitionImage& partition) {
  return partition.leader == kNoBroker && partition.replicas().size() > 1 && partition.isr().empty() &&
         partition.elr().empty();
}

}  // namespace ottla
