// Moves copies of partitions to other brokers, and makes more of them.
//
// A move begins with a record that has the old replicas and the new ones. It ends when all new ones are in sync. Those
// that leave go then, in a new leader epoch, if enough of the others are in sync to bear what the whole set could
// (may_remove_replica() of core/replica/replication_rules.h). Until then the partition needs no more replicas in sync than before.
#pragma once

#include "core/controller/operation.h"
#include "core/controller/partition_change.h"
#include "core/controller/replica_placer.h"

namespace ottla {

// Adds the record by which the partition begins to move to `wanted`. If that only changes the order of its replicas,
// this is all.
void start_reassignment(Operation& operation, ReplicaPlacer& placer, const TopicImage& topic, PartitionIndex index,
                const std::vector<BrokerId>& wanted);
[[nodiscard]] bool is_reassigning(const PartitionImage& partition);
// Adds the record that ends the move, if it is time.
void maybe_complete_reassignment(Operation& operation, const LiveBrokers& live, const TopicImage& topic, PartitionIndex index);

}  // namespace ottla
