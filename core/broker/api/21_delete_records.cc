// DeleteRecords, versions 0 to 2.
//
// The log start offset rises at once, and a segment is deleted when it lies entirely below that offset. Compact-only
// topics, mirror topics and attached topics get POLICY_VIOLATION, and internal topics get INVALID_TOPIC_EXCEPTION.
//
// The response waits until every replica that may be elected has the new log start offset on disk. Otherwise the next
// leader would serve the records again. Likewise, an offset that is too high is refused only after those replicas have
// confirmed that this broker still leads, because a newer leader may have more records. If they do not confirm within
// kConfirmationWait, this broker may have been replaced, so the client gets NOT_LEADER_OR_FOLLOWER. If the client's own
// timeout expires first, it gets REQUEST_TIMED_OUT. In both cases the records are still deleted on this broker.
//
// The log start offset of a tiered partition rises only when the controller has committed it, and the response waits for
// that, too.

#include <algorithm>
#include <utility>
#include <vector>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/api/services.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/topic_log_config.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/mirror_topics.h"
#include "core/protocol/wire/messages/21_delete_records.h"

namespace ottla::api::delete_records {
namespace {

using Request = wire::DeleteRecordsRequest;
using Response = wire::DeleteRecordsResponse;

// Returns the new log start offset.
Result<Offset, ErrorCode> delete_records(Services& services, const TopicImage& topic, Replica& replica, Offset offset) {
  if (is_internal_topic(topic.name)) return Failure(ErrorCode::invalid_topic_exception);
  // A mirror topic's log start offset follows that of its source.
  if (services.topic_log_config(topic).is_mirror) return Failure(kMirrorRefusal);
  if (!services.topic_log_config(topic).deletes || replica.is_read_only()) return Failure(ErrorCode::policy_violation);
  const auto deleted = replica.delete_records(offset);
  if (deleted.ok()) return *deleted;
  // A leader that has just been elected does not know yet what was committed. Clients retry.
  return Failure(deleted.error() == LogError::not_ready ? ErrorCode::offset_not_available
                                                        : error_code(deleted.error()));
}

// If a log is loading, the whole request is handled again later. That repeats the deletions in the other partitions.
class RecordDeletion : public PartitionSteps<Request, Response> {
 public:
  using PartitionSteps::PartitionSteps;

  int64_t step() {
    const Request::Topic& topic = current_topic();
    const Run run = take_run(topic.partitions.size());
    topics_[run.topic] = {.name = topic.name, .partitions = results_};
    const auto [allowed, image] = authorizer_for(run).find_topic(AclOperation::remove, topic.name.view());
    for (size_t at = run.begin; at < run.end; ++at) {
      const Request::Partition& partition = topic.partitions[at];
      Response::Partition& result = results_[at];
      const PartitionAccess access =
          services_.partitions->lookup.access_leader(image, PartitionIndex(partition.partition_index));
      ErrorCode error = check_ready(allowed, access);
      result.low_watermark = -1;
      if (error == ErrorCode::none) {
        const auto deleted = delete_records(services_, *image, *access.replica, Offset(partition.offset));
        error = deleted.ok() ? ErrorCode::none : deleted.error();
        if (deleted.ok()) result.low_watermark = deleted->value();
      }
      result.partition_index = partition.partition_index;
      result.error_code = static_cast<int16_t>(error);
      const bool depends = error == ErrorCode::none || error == ErrorCode::offset_out_of_range;
      const uint64_t probe_number = depends ? access.replica->request_leadership_check() : 0;
      const Offset log_start(result.low_watermark);
      if (!depends || (probe_number == 0 && access.replica->durable_log_start() >= log_start)) continue;
      probes_.push_back({.log = access.number,
                         .epoch = access.replica->leader_epoch(),
                         .number = probe_number,
                         .log_start = log_start,
                         .awaits_log_start = access.replica->log_start() < log_start});
      unconfirmed_.push_back(&result);
    }
    return 1 + 3 * run.size();
  }

  void finish(bool is_stopping) {
    if (wait_for_logs(is_stopping, &handle)) return;
    Response response;
    response.topics = topics_;
    // As in Kafka, the client's timeout is for the followers, and not for this broker's own work.
    const bool has_followers = std::ranges::any_of(probes_, &LeadershipProbe::number);
    const Duration timeout =
        std::max(Duration::from_ms(request_.timeout_ms), has_followers ? Duration() : kConfirmationWait);
    const ErrorCode timeout_error =
        timeout > kConfirmationWait ? ErrorCode::not_leader_or_follower : ErrorCode::request_timed_out;
    auto respond = [response, timeout_error, unconfirmed = std::move(unconfirmed_),
                    context = std::move(context_)](std::span<const LeadershipStatus> outcomes) {
      for (size_t i = 0; i < outcomes.size(); ++i) {
        if (outcomes[i] == LeadershipStatus::confirmed) continue;
        unconfirmed[i]->error_code = static_cast<int16_t>(
            outcomes[i] == LeadershipStatus::lost ? ErrorCode::not_leader_or_follower : timeout_error);
        unconfirmed[i]->low_watermark = -1;
      }
      context->respond(response);
    };
    if (is_stopping) return respond(std::vector(probes_.size(), LeadershipStatus::lost));
    services_.partitions->confirmations.respond_when_confirmed(std::move(probes_), std::min(timeout, kConfirmationWait),
                                                               false, std::move(respond));
  }

 private:
  // Each probe asks a partition's followers to confirm the leadership, and carries the new log start offset. A follower
  // stores that offset before it confirms.
  std::vector<LeadershipProbe> probes_;
  // Each of these partitions waits until the followers have confirmed the entry of probes_ at the same index.
  std::vector<Response::Partition*> unconfirmed_;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DeleteRecordsRequest& request) {
  DelayedSteps<RecordDeletion>::run(services, {services, std::move(context), request});
}

}  // namespace ottla::api::delete_records
