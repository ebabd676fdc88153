// What is left of a partition when every replica that had all acknowledged records has lost them. Nobody may lead then.
// The brokers tell the controller where their logs end, and it elects the one with the most, or a person does.
#pragma once

#include <utility>

#include "core/metadata/image.h"

namespace ottla {

// A copy of such a partition.
struct ReplicaLogInfo {
  TopicId topic;
  PartitionIndex index;
  LeaderEpoch leader_epoch;  // of the partition, as the broker knows it
  LeaderEpoch last_epoch;    // of the last batch
  Offset log_end;
};

// Whether `a` has more than `b`: the longest log of the newest epoch has the most.
inline bool is_more_complete(const ReplicaLogInfo& a, const ReplicaLogInfo& b) {
  return std::pair(a.last_epoch, a.log_end) > std::pair(b.last_epoch, b.log_end);
}

// Whether nobody may lead the partition any more. A single copy waits for its broker instead.
inline bool needs_unclean_recovery(const PartitionImage& partition) {
  return partition.leader == kNoBroker && partition.replicas().size() > 1 && partition.isr().empty() &&
         partition.elr().empty();
}

}  // namespace ottla
