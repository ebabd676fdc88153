// RecopyReplica, version 0: sets this broker's replica of a partition aside, and copies it from the other replicas. The
// response comes at once, and ReplicaRepair does the work.
//
// The request needs ALTER on the cluster, as a reassignment does. It is refused unless all other replicas are in sync.
#include <algorithm>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/partitions/partition_module.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/messages/1003_recopy_replica.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla::api::recopy_replica {

void handle(Services& services, RequestContextPtr context, const wire::RecopyReplicaRequest& request) {
  const auto respond = [&](ErrorCode error, const std::string& message) {
    wire::RecopyReplicaResponse response;
    response.error_code = static_cast<int16_t>(error);
    if (!message.empty()) response.error_message = context->arena().copy(message);
    context->respond(response);
  };
  const auto [is_allowed, topic] = RequestAuthorizer(services, *context)
                                       .find_topic(Permission::on_cluster(AclOperation::alter), request.topic.view());
  if (!is_allowed) return respond(ErrorCode::cluster_authorization_failed, "");
  const PartitionIndex index(request.partition);
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(index);
  if (partition == nullptr) return respond(ErrorCode::unknown_topic_or_partition, "There is no such partition.");
  const std::string node = "Node " + std::to_string(services.self.value());
  if (!partition->has_replica(services.self))
    return respond(ErrorCode::invalid_replica_assignment, node + " has no replica of it.");
  if (services.image->feature(kOttlaVersion) < ottla_version::kRepair)
    return respond(ErrorCode::invalid_request, "Replicas can be copied anew after `ottla upgrade finalize`.");
  if (partition->leader == kNoBroker ||
      std::ranges::all_of(partition->isr(), [&](BrokerId id) { return id == services.self; }))
    return respond(ErrorCode::invalid_request, "No other replica is in sync, so there is nothing to copy from.");
  for (const BrokerId id : partition->replicas()) {
    if (id == services.self || std::ranges::count(partition->isr(), id) > 0) continue;
    return respond(ErrorCode::invalid_request,
                   "Node " + std::to_string(id.value()) +
                       " is not in sync, so its records cannot be compared. Wait for it, or move its replica.");
  }
  Replica* replica = services.partitions->replicas.find(*topic, index);
  if (replica == nullptr || !replica->ready())
    return respond(ErrorCode::invalid_request, node + " is loading or repairing that replica, or it is offline.");
  services.partitions->replicas.repair().recopy(*replica);
  respond(ErrorCode::none, "");
}

}  // namespace ottla::api::recopy_replica
