// What brokers report about their logs in their heartbeats.
//
// Unclean recovery uses these reports. When the ISR and the ELR of a partition are both empty, no replica can be
// elected cleanly. The brokers report where their logs end, and the controller or an operator elects the most complete
// one.
#pragma once

#include <utility>
#include <vector>

#include "core/metadata/image.h"

namespace ottla {

// Describes a replica of a partition that needs unclean recovery.
struct ReplicaLogInfo {
  TopicId topic;
  PartitionIndex index;
  // The partition's leader epoch, as the broker knows it.
  LeaderEpoch leader_epoch;
  // The leader epoch of the last batch in the log.
  LeaderEpoch last_epoch;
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
  // The free space that a plan may use.
  int64_t free_size = 0;
  // The average size of the replicas that are not listed in `largest`.
  int64_t usual_size = 0;
  // The broker's largest replicas, at most kLargestMax of them.
  std::vector<Partition> largest{};
};

// The more complete log is the one with the newer last epoch or, if the epochs are equal, the longer one.
inline bool is_more_complete(const ReplicaLogInfo& a, const ReplicaLogInfo& b) {
  return std::pair(a.last_epoch, a.log_end) > std::pair(b.last_epoch, b.log_end);
}

// Whether no replica can be elected cleanly anymore. A partition with a single replica waits for its broker instead.
inline bool needs_unclean_recovery(const PartitionImage& partition) {
  return partition.leader == kNoBroker && partition.replicas().size() > 1 && partition.isr().empty() &&
         partition.elr().empty();
}

}  // namespace ottla
