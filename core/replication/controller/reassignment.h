// Partition reassignment: moves replicas to other brokers, and changes the replication factor.
//
// A reassignment starts with a record that has the old replicas and the new ones. It completes when all adding replicas
// are in the ISR. The removing replicas are then dropped, in a new leader epoch, if the others satisfy min ISR
// (may_remove_replica() of core/replication/replica/replication_rules.h). Until then the partition keeps the effective
// min ISR that it had before.
#pragma once

#include "core/replication/controller/operation.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla {

// Returns the replication factor up to which the controller automatically adds replicas to the topic, or 0 if it adds
// none. `default_factor` comes from ReplicaPlacer::effective_default_factor().
size_t target_replication_factor(const Operation& operation, size_t default_factor, const TopicImage& topic);

// Adds the record that starts a reassignment to the replicas in `wanted`. A mere reordering is complete with this
// record. `flags` may set is_pinned and has_own_factor.
void start_reassignment(Operation& operation, ReplicaPlacer& placer, const TopicImage& topic, PartitionIndex index,
                        const std::vector<BrokerId>& wanted, const PartitionChange& flags = {});
// Adds the record that completes the reassignment, if it is ready.
void maybe_complete_reassignment(Operation& operation, const LiveBrokers& live, const TopicImage& topic,
                                 PartitionIndex index);

}  // namespace ottla
