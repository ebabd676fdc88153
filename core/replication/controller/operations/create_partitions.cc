// CreatePartitions: adds partitions to a topic. They get as many replicas as its first partition has, or will
// have after its reassignment.
#include <map>

#include "core/foundation/model/topic_name.h"
#include "core/metadata/mirror_topics.h"
#include "core/metadata/remote_logs.h"
#include "core/metadata/snapshot.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla::operations {

namespace {

using NewPartitions = wire::CreatePartitionsRequest::Topic;
using NewPartitionsResult = wire::CreatePartitionsResponse::Topic;

ApiError add_partitions(Operation& operation, ReplicaPlacer& placer, const NewPartitions& requested) {
  if (!operation.authorize(AclOperation::alter, ResourceType::topic, requested.name))
    return {ErrorCode::topic_authorization_failed,
            "Topic authorization failed. This needs permission to ALTER the topic."};
  const TopicImage* topic = operation.image.find_topic(requested.name.view());
  if (topic == nullptr)
    return {ErrorCode::unknown_topic_or_partition,
            "This server does not host this topic-partition. No topic has this name."};
  if (is_fenced_copier(operation.image, topic->name, requested.ottla_mirror_source))
    return {kMirrorRefusal, std::string(kFencedCopierMessage)};
  if (is_attached(operation.image, *topic))
    return {ErrorCode::policy_violation, "The topic is attached read-only, and has the partitions of its source."};
  if (topic->name == kSchemasTopic)
    return {ErrorCode::invalid_partitions, "The topic holds the schema registry, which has one partition."};
  if (topic->name == kAuditTopic)
    return {ErrorCode::invalid_partitions, "The topic holds the audit log, which has two partitions."};
  if (topic->name == kOffsetsTopic || topic->name == kTransactionStateTopic) {
    return {ErrorCode::invalid_partitions,
            "Coordinators are found by the number of this topic's partitions. Changing it would make them lose their "
            "groups or transactions."};
  }
  const size_t existing = topic->partitions.size();
  if (requested.count < 0 || static_cast<size_t>(requested.count) < existing) {
    return {ErrorCode::invalid_partitions, "The topic " + topic->name + " currently has " + std::to_string(existing) +
                                               " partition(s); " + std::to_string(requested.count) +
                                               " would not be an increase."};
  }
  if (static_cast<size_t>(requested.count) == existing) {
    return {ErrorCode::invalid_partitions, "Topic already has " + std::to_string(existing) + " partition(s)."};
  }
  const size_t more = static_cast<size_t>(requested.count) - existing;
  if (requested.assignments && requested.assignments->size() != more) {
    return {ErrorCode::invalid_replica_assignment,
            "The topic would get " + std::to_string(more) + " more partition(s), but " +
                std::to_string(requested.assignments->size()) + " assignment(s) were given."};
  }
  if (ApiError error = placer.check_partition_limit(more, existing)) return error;
  if (existing == 0) return {ErrorCode::invalid_partitions, "The topic has no partitions."};
  const PartitionImage& first = topic->partitions.front();
  const size_t replica_count = first.replicas().size() - first.removing().size();
  for (size_t index = 0; index < more; ++index) {
    std::vector<BrokerId> replicas;
    if (requested.assignments) {
      for (const int32_t id : (*requested.assignments)[index].broker_ids) replicas.emplace_back(id);
      if (ApiError error = check_assignment(operation, replicas, replica_count)) return error;
    } else if (ApiError error = placer.place(static_cast<int>(replica_count), replicas)) {
      return error;
    }
    if (ApiError error = placer.check_replica_limit(replicas)) return error;
    auto partition = placer.new_partition(replicas);
    if (!partition) {
      return {ErrorCode::invalid_replica_assignment, "Every broker that partition " + std::to_string(existing + index) +
                                                         " is assigned to is fenced or shutting down."};
    }
    partition->is_pinned = !requested.assignments.is_null();
    partition->has_own_factor = first.has_own_factor;
    apply_policy_to_new_partition(*partition, operation.policy_of(*topic));
    add_partition(topic->id, PartitionIndex(static_cast<int32_t>(existing + index)), *partition, operation.records);
  }
  return {};
}

}  // namespace

wire::CreatePartitionsResponse create_partitions(Operation& operation, const wire::CreatePartitionsRequest& request) {
  std::map<std::string_view, int> names;
  for (const NewPartitions& requested : request.topics) ++names[requested.name];
  ReplicaPlacer placer(operation);
  const std::span<NewPartitionsResult> results = operation.arena.array<NewPartitionsResult>(request.topics.size());
  for (size_t index = 0; index < results.size(); ++index) {
    const NewPartitions& requested = request.topics[index];
    results[index].name = requested.name;
    const size_t before = operation.records.size();
    const ApiError error =
        names[requested.name] > 1
            ? ApiError{ErrorCode::invalid_request, "Duplicate topic name. The request names it more than once."}
            : add_partitions(operation, placer, requested);
    if (error) operation.records.truncate(before);
    error.write_to(results[index], operation);
  }
  if (request.validate_only) operation.records.truncate(0);
  wire::CreatePartitionsResponse response;
  response.results = results;
  return response;
}

}  // namespace ottla::operations
