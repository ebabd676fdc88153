// OffsetForLeaderEpoch, versions 0 to 4.
//
// Returns where an epoch ends in this log. A consumer uses this to find out whether records that it has read were
// truncated. A follower gets the same response.

#include <utility>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/api/services.h"
#include "core/broker/partitions/partition_module.h"
#include "core/protocol/wire/messages/23_offset_for_leader_epoch.h"

namespace ottla::api::offset_for_leader_epoch {
namespace {

using Request = wire::OffsetForLeaderEpochRequest;
using Response = wire::OffsetForLeaderEpochResponse;

class EpochLookup : public PartitionSteps<Request, Response> {
 public:
  using PartitionSteps::PartitionSteps;

  int64_t step() {
    const Request::Topic& topic = current_topic();
    const Run run = take_run(topic.partitions.size());
    topics_[run.topic] = {.topic = topic.topic, .partitions = results_};
    const RequestAuthorizer auth = authorizer_for(run);
    const bool is_cluster_authorized =
        auth.is_allowed(AclOperation::cluster_action, ResourceType::cluster, kClusterResourceName);
    const Permission permission =
        is_cluster_authorized ? Permission::on_cluster(AclOperation::cluster_action) : AclOperation::describe;
    const auto [allowed, image] = auth.find_topic(permission, topic.topic.view());
    for (size_t at = run.begin; at < run.end; ++at) {
      const Request::Partition& partition = topic.partitions[at];
      Response::Partition& result = results_[at];
      const PartitionAccess access = services_.partitions->lookup.access_leader(
          image, PartitionIndex(partition.partition), LeaderEpoch(partition.current_leader_epoch));
      result.partition = partition.partition;
      const ErrorCode error = check_ready(allowed, access);
      result.error_code = static_cast<int16_t>(error);
      if (error != ErrorCode::none) continue;
      const EpochEnd end = access.replica->log().segments.epoch_end(LeaderEpoch(partition.leader_epoch));
      result.leader_epoch = end.epoch.value();
      result.end_offset = end.end_offset.value();
    }
    return 1 + run.size();
  }

  void finish(bool is_stopping) {
    if (wait_for_logs(is_stopping, &handle)) return;
    Response response;
    response.topics = topics_;
    context_->respond(response);
  }
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::OffsetForLeaderEpochRequest& request) {
  DelayedSteps<EpochLookup>::run(services, {services, std::move(context), request});
}

}  // namespace ottla::api::offset_for_leader_epoch
