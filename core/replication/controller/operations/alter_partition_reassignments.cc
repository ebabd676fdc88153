// AlterPartitionReassignments: gives a partition other replicas, or another order of them, or cancels a reassignment.
#include <algorithm>

#include "core/foundation/model/topic_name.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/reassignment.h"

namespace ottla::operations {

namespace {

using ReassignablePartition = wire::AlterPartitionReassignmentsRequest::Partition;
using ReassignedPartition = wire::AlterPartitionReassignmentsResponse::Partition;
using ReassignedTopic = wire::AlterPartitionReassignmentsResponse::Topic;

ApiError reassign(Operation& operation, ReplicaPlacer& placer, const TopicImage* topic,
                  const ReassignablePartition& requested, bool may_change_factor, bool is_planned) {
  const PartitionIndex index(requested.partition_index);
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(index);
  if (partition == nullptr) return {ErrorCode::unknown_topic_or_partition, "There is no such partition."};
  // The replicas from before the reassignment, or those that it will have after it.
  const auto replicas_without = [&](std::span<const BrokerId> others) {
    std::vector<BrokerId> replicas;
    for (const BrokerId id : partition->replicas()) {
      if (!contains(others, id)) replicas.push_back(id);
    }
    return replicas;
  };
  const bool has_flags = operation.image.feature(kOttlaVersion) >= ottla_version::kRepair;
  PartitionChange flags;
  std::vector<BrokerId> wanted;
  if (requested.replicas) {
    for (const int32_t id : *requested.replicas) wanted.emplace_back(id);
    if (ApiError error = check_assignment(operation, wanted, 0)) return error;
    const size_t factor = replicas_without(partition->removing()).size();
    if (!may_change_factor && wanted.size() != factor) {
      return {ErrorCode::invalid_replication_factor,
              "The partition has " + std::to_string(factor) + " replica(s) and would have " +
                  std::to_string(wanted.size()) + ", but the request does not allow changing the replication factor."};
    }
    const size_t target = target_replication_factor(
        operation, static_cast<size_t>(placer.effective_default_factor(operation.node)), *topic);
    if (has_flags && partition->is_pinned == is_planned) flags.is_pinned = !is_planned;
    if (has_flags && !is_internal_topic(topic->name)) {
      if (wanted.size() < factor && topic->default_replication_factor) flags.has_own_factor = true;
    } else if (wanted.size() < std::min(factor, target) && placer.place_additional_replica(wanted) != kNoBroker) {
      return {ErrorCode::invalid_replication_factor,
              "The topic has the cluster's default replication factor, so the controller would add replicas again, up "
              "to " +
                  std::to_string(target) + "."};
    }
  } else {
    if (!partition->is_reassigning()) return {ErrorCode::no_reassignment_in_progress, {}};
    wanted = replicas_without(partition->adding());
  }
  std::vector<BrokerId> added = wanted;
  std::erase_if(added, [&](BrokerId id) { return partition->has_replica(id); });
  if (ApiError error = placer.check_replica_limit(added)) return error;
  const bool changes = partition->is_reassigning() || !std::ranges::equal(wanted, partition->replicas());
  if (changes) start_reassignment(operation, placer, *topic, index, wanted, flags);
  return {};
}

}  // namespace

wire::AlterPartitionReassignmentsResponse alter_partition_reassignments(
    Operation& operation, const wire::AlterPartitionReassignmentsRequest& request) {
  ReplicaPlacer placer(operation);
  const std::span<ReassignedTopic> topics = operation.arena.array<ReassignedTopic>(request.topics.size());
  for (size_t at = 0; at < topics.size(); ++at) {
    const auto& requested = request.topics[at];
    const TopicImage* topic = operation.image.find_topic(requested.name.view());
    const auto results = operation.arena.array<ReassignedPartition>(requested.partitions.size());
    for (size_t index = 0; index < results.size(); ++index) {
      results[index].partition_index = requested.partitions[index].partition_index;
      reassign(operation, placer, topic, requested.partitions[index], request.allow_replication_factor_change,
               request.ottla_is_planned)
          .write_to(results[index], operation);
    }
    topics[at].name = requested.name;
    topics[at].partitions = results;
  }
  wire::AlterPartitionReassignmentsResponse response;
  response.allow_replication_factor_change = request.allow_replication_factor_change;
  response.error_message = wire::null;
  response.responses = topics;
  return response;
}

}  // namespace ottla::operations
