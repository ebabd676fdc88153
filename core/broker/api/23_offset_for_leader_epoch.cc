// OffsetForLeaderEpoch, versions 0 to 4.
//
// Returns where an epoch ends in this log. A consumer uses this to find out whether records that it has read were
// truncated. A follower gets the same response.

#include <utility>

#include "core/broker/api/handlers.h"
#include "core/broker/api/ready_wait.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/partition_access.h"
#include "core/broker/services.h"
#include "core/protocol/wire/messages/23_offset_for_leader_epoch.h"

namespace ottla::api::offset_for_leader_epoch {
namespace {

using Request = wire::OffsetForLeaderEpochRequest;
using Response = wire::OffsetForLeaderEpochResponse;

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt);

class EpochLookup : public PartitionSteps<Request> {
 public:
  using PartitionSteps::PartitionSteps;

  int64_t step() {
    const Request::Topic& topic = current_topic();
    const Run run = take_run(topic.partitions.size());
    if (run.begin == 0) {
      results_ = context_->arena().array<Response::Partition>(topic.partitions.size());
      topics_[run.topic].topic = topic.topic;
      topics_[run.topic].partitions = results_;
    }
    const RequestAuthorizer auth = authorizer_for(run);
    const bool is_cluster_authorized =
        auth.is_allowed(AclOperation::cluster_action, ResourceType::cluster, kClusterResourceName);
    const Permission permission =
        is_cluster_authorized ? Permission::on_cluster(AclOperation::cluster_action) : AclOperation::describe;
    const auto [allowed, image] = auth.find_topic(permission, topic.topic.view());
    for (size_t at = run.begin; at < run.end; ++at) {
      const Request::Partition& partition = topic.partitions[at];
      Response::Partition& result = results_[at];
      const PartitionAccess access = services_.partitions->access_leader(image, PartitionIndex(partition.partition),
                                                                         LeaderEpoch(partition.current_leader_epoch));
      result.partition = partition.partition;
      ErrorCode error = allowed ? access.error : ErrorCode::topic_authorization_failed;
      if (error == ErrorCode::none && !access.replica->ready()) {
        waits_.push_back(access.number);
        error = ErrorCode::not_leader_or_follower;
      }
      result.error_code = static_cast<int16_t>(error);
      if (error != ErrorCode::none) continue;
      const EpochEnd end = access.replica->log().segments.epoch_end(LeaderEpoch(partition.leader_epoch));
      result.leader_epoch = end.epoch.value();
      result.end_offset = end.end_offset.value();
    }
    return 1 + run.size();
  }

  void finish(bool is_stopping) {
    if (!waits_.empty() && !last_attempt_ && !is_stopping) {
      return wait_until_ready(services_, std::move(context_), request_, waits_, &try_handle);
    }
    Response response;
    response.topics = topics_;
    context_->respond(response);
  }

 private:
  std::span<Response::Topic> topics_ = context_->arena().array<Response::Topic>(request_.topics.size());
  std::span<Response::Partition> results_;  // of the current topic
  std::vector<LogNumber> waits_;            // logs that are loading
};

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  DelayedSteps<EpochLookup>::run(services, {services, std::move(context), request, last_attempt});
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::OffsetForLeaderEpochRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::offset_for_leader_epoch
