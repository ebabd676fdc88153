// AlterReplicaLogDirs, versions 0 to 2. Replicas do not move between the directories of a node. The request succeeds
// for a replica that is in the directory already, and is POLICY_VIOLATION for one that is in another.
#include "core/protocol/wire/messages/34_alter_replica_log_dirs.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/partitions/partition_module.h"
#include "core/foundation/model/topic_name.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla::api::alter_replica_log_dirs {
namespace {

ErrorCode check_place(const ReplicaManager& replicas, const TopicPartition& partition, std::string_view path) {
  const auto all = replicas.logs().directories();
  const auto wanted =
      std::ranges::find_if(all, [&](const auto& directory) { return directory.logs->disk.name() == path; });
  if (wanted == all.end()) return ErrorCode::log_dir_not_found;
  if (wanted->logs->has_failed()) return ErrorCode::kafka_storage_error;
  const auto has_replica = [&](const auto& directory) { return directory.logs->find(partition) != nullptr; };
  if (partition.topic == kMetadataTopic || std::ranges::none_of(all, has_replica))
    return ErrorCode::replica_not_available;
  return has_replica(*wanted) ? ErrorCode::none : ErrorCode::policy_violation;
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AlterReplicaLogDirsRequest& request) {
  using Response = wire::AlterReplicaLogDirsResponse;
  const bool allowed = RequestAuthorizer(services, *context).cluster(AclOperation::alter);
  std::vector<Response::Topic> results;
  for (const auto& directory : request.dirs) {
    for (const auto& topic : directory.topics) {
      const auto partitions = context->arena().array<Response::Partition>(topic.partitions.size());
      TopicPartition partition{std::string(topic.name.view()), PartitionIndex(0)};
      for (size_t i = 0; i < partitions.size(); ++i) {
        partition.partition = PartitionIndex(topic.partitions[i]);
        const ErrorCode error = allowed ? check_place(services.partitions->replicas, partition, directory.path)
                                        : ErrorCode::cluster_authorization_failed;
        partitions[i] = {topic.partitions[i], static_cast<int16_t>(error)};
      }
      results.push_back({topic.name, partitions});
    }
  }
  context->respond(Response{.results = results});
}

}  // namespace ottla::api::alter_replica_log_dirs
