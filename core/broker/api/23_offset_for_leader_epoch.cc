// OffsetForLeaderEpoch, versions 0 to 4.
//
// Returns where an epoch ends in this log. A consumer uses this to find out whether records that it has read were
// truncated. A follower gets the same response.

#include <utility>

#include "core/broker/api/handlers.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/partition_access.h"
#include "core/broker/ready_wait.h"
#include "core/broker/services.h"
#include "core/wire/messages/23_offset_for_leader_epoch.h"

namespace ottla::api::offset_for_leader_epoch {
namespace {

using Request = wire::OffsetForLeaderEpochRequest;
using Response = wire::OffsetForLeaderEpochResponse;

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  wire::Arena& arena = context->arena();
  std::vector<LogNumber> waits;
  const RequestAuthorizer auth(services, *context);
  const bool is_cluster_authorized =
      auth.is_allowed(AclOperation::cluster_action, ResourceType::cluster, kClusterResourceName);
  const Permission permission =
      is_cluster_authorized ? Permission::on_cluster(AclOperation::cluster_action) : AclOperation::describe;
  Response response;
  const auto topics = arena.array<Response::Topic>(request.topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    const Request::Topic& topic = request.topics[i];
    const auto partitions = arena.array<Response::Partition>(topic.partitions.size());
    topics[i].topic = topic.topic;
    topics[i].partitions = partitions;
    const auto [allowed, image] = auth.find_topic(permission, topic.topic.view());
    for (size_t j = 0; j < partitions.size(); ++j) {
      const Request::Partition& partition = topic.partitions[j];
      const PartitionAccess access = access_leader(services, image, PartitionIndex(partition.partition),
                                                   LeaderEpoch(partition.current_leader_epoch));
      partitions[j].partition = partition.partition;
      ErrorCode error = allowed ? access.error : ErrorCode::topic_authorization_failed;
      if (error == ErrorCode::none && !access.replica->ready()) {
        waits.push_back(access.number);
        error = ErrorCode::not_leader_or_follower;
      }
      partitions[j].error_code = static_cast<int16_t>(error);
      if (error != ErrorCode::none) continue;
      const EpochEnd end = access.replica->log().epoch_end(LeaderEpoch(partition.leader_epoch));
      partitions[j].leader_epoch = end.epoch.value();
      partitions[j].end_offset = end.end_offset.value();
    }
  }
  if (!waits.empty() && !last_attempt)
    return wait_until_ready(services, std::move(context), request, waits, &try_handle);
  response.topics = topics;
  context->respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::OffsetForLeaderEpochRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::offset_for_leader_epoch
