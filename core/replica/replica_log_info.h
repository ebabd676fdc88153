// The input of unclean recovery. When the ISR and the ELR of a partition are both empty, no replica can be elected
// cleanly. The brokers report where their logs end, and the controller or an operator elects the most complete one.
#pragma once

#include <utility>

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
