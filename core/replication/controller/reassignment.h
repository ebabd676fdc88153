// Partition reassignment: moves replicas to other brokers, and changes the replication factor.
//
// A reassignment starts with a record that has the old replicas and the new ones. It completes when all adding replicas
// are in the ISR. The removing replicas go then, in a new leader epoch, if the others satisfy min ISR
// (may_remove_replica() of core/replication/replica/replication_rules.h). Until then the partition keeps the effective min ISR that
// it had before.
#pragma once

#include "core/replication/controller/operation.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla {

// Up to how many replicas the controller adds to the topic's partitions by itself; 0: it adds none. `default_factor` is
// the placer's.
size_t target_replication_factor(const Operation& operation, size_t default_factor, const TopicImage& topic);

// Adds the record that starts the reassignment to `wanted`. If that only changes the order of its replicas,
// this is all. `flags` may set is_pinned and has_own_factor.
void start_reassignment(Operation& operation, ReplicaPlacer& placer, const TopicImage& topic, PartitionIndex index,
                        const std::vector<BrokerId>& wanted, const PartitionChange& flags = {});
// Adds the record that completes the reassignment, if it is ready.
void maybe_complete_reassignment(Operation& operation, const LiveBrokers& live, const TopicImage& topic,
                                 PartitionIndex index);

}  // namespace ottla
