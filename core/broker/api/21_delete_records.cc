// DeleteRecords, versions 0 to 2.
//
// The log start rises at once, and segments are deleted when they lie below it as a whole. The new start is written to
// the disk within a second or so: a crash before that may bring the records back. A topic that is only compacted
// refuses (POLICY_VIOLATION), and so does an internal topic (INVALID_TOPIC_EXCEPTION).
//
// The response waits until every replica that may be elected has received the new start. Otherwise the next leader
// would serve the records again. In the same way an offset that is too high is refused only when they have confirmed
// that this broker still leads: its successor may have more records. A broker that they do not confirm for
// kConfirmationWait may have been replaced, so the client gets NOT_LEADER_OR_FOLLOWER; if its own timeout is over
// before that, it gets REQUEST_TIMED_OUT. The records are deleted here nevertheless.

#include <algorithm>
#include <utility>
#include <vector>

#include "core/broker/api/handlers.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/confirmation_wait.h"
#include "core/broker/partition_access.h"
#include "core/broker/ready_wait.h"
#include "core/broker/services.h"
#include "core/broker/topic_log_config.h"
#include "core/model/topic_name.h"
#include "core/wire/messages/21_delete_records.h"

namespace ottla::api::delete_records {
namespace {

using Request = wire::DeleteRecordsRequest;
using Response = wire::DeleteRecordsResponse;

ErrorCode delete_records(Services& services, const TopicImage& topic, Replica& replica, Offset offset) {
  if (is_internal_topic(topic.name)) return ErrorCode::invalid_topic_exception;
  if (!services.topic_log_config(topic).deletes) return ErrorCode::policy_violation;
  const auto deleted = replica.delete_records(offset);
  if (deleted.ok()) return ErrorCode::none;
  // A leader that has just been elected does not know yet what was committed. Clients retry.
  return deleted.error() == LogError::not_ready ? ErrorCode::offset_not_available : error_code(deleted.error());
}

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  wire::Arena& arena = context->arena();
  const RequestAuthorizer auth(services, *context);
  std::vector<LogNumber> waits;
  for (const Request::Topic& topic : request.topics) {
    const TopicImage* image = auth.quiet().find_topic(AclOperation::remove, topic.name.view()).image;
    for (const Request::Partition& partition : topic.partitions) {
      const PartitionAccess access = access_leader(services, image, PartitionIndex(partition.partition_index));
      if (access.replica != nullptr && !access.replica->ready()) waits.push_back(access.number);
    }
  }
  if (!waits.empty() && !last_attempt)
    return wait_until_ready(services, std::move(context), request, waits, &try_handle);

  Response response;
  // A follower that acknowledges a probe has the new log start offset, which travels with the probe.
  std::vector<LeadershipProbe> probes;
  std::vector<Response::Partition*> unconfirmed;  // in the request's arena, one for each probe
  const auto topics = arena.array<Response::Topic>(request.topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    const Request::Topic& topic = request.topics[i];
    const auto partitions = arena.array<Response::Partition>(topic.partitions.size());
    topics[i].name = topic.name;
    topics[i].partitions = partitions;
    const auto [allowed, image] = auth.find_topic(AclOperation::remove, topic.name.view());
    for (size_t j = 0; j < partitions.size(); ++j) {
      const Request::Partition& partition = topic.partitions[j];
      const PartitionAccess access = access_leader(services, image, PartitionIndex(partition.partition_index));
      ErrorCode error = allowed ? access.error : ErrorCode::topic_authorization_failed;
      if (error == ErrorCode::none) {
        error = access.replica->ready() ? delete_records(services, *image, *access.replica, Offset(partition.offset))
                                        : ErrorCode::not_leader_or_follower;
      }
      partitions[j].partition_index = partition.partition_index;
      partitions[j].error_code = static_cast<int16_t>(error);
      partitions[j].low_watermark = error == ErrorCode::none ? access.replica->log_start().value() : -1;
      const bool depends = error == ErrorCode::none || error == ErrorCode::offset_out_of_range;
      const uint64_t probe_number = depends ? access.replica->request_leadership_check() : 0;
      if (probe_number == 0) continue;
      probes.push_back({access.number, access.replica->leader_epoch(), probe_number});
      unconfirmed.push_back(&partitions[j]);
    }
  }
  response.topics = topics;
  const Duration timeout = Duration::from_ms(std::max(request.timeout_ms, 0));
  const ErrorCode timeout_error =
      timeout > kConfirmationWait ? ErrorCode::not_leader_or_follower : ErrorCode::request_timed_out;
  const auto finish = [timeout_error](Response::Partition& result, LeadershipStatus outcome) {
    if (outcome == LeadershipStatus::confirmed) return;
    result.error_code =
        static_cast<int16_t>(outcome == LeadershipStatus::lost ? ErrorCode::not_leader_or_follower : timeout_error);
    result.low_watermark = -1;
  };
  respond_when_confirmed(services, std::move(probes), std::min(timeout, kConfirmationWait), false,
                         [=, context = std::move(context)](std::span<const LeadershipStatus> outcomes) {
                           for (size_t i = 0; i < outcomes.size(); ++i) finish(*unconfirmed[i], outcomes[i]);
                           context->respond(response);
                         });
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DeleteRecordsRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::delete_records
