#include "core/broker/shares/share_requests.h"

#include <memory>
#include <utility>

#include "core/broker/groups/group_coordinators.h"
#include "core/broker/partitions/batch_validator.h"
#include "core/broker/partitions/internal_append.h"
#include "core/broker/runtime/metrics.h"
#include "core/foundation/model/settings_handles.h"
#include "core/foundation/model/topic_name.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {
namespace {

class ShareStateReply final : public Reply {
 public:
  ShareStateReply(size_t count, ShareResponder respond) : outcomes(count), respond_(std::move(respond)) {}
  void send() override { respond_({std::move(outcomes)}); }
  void refuse(ErrorCode error) override {
    outcomes.assign(outcomes.size(), {error});
    send();
  }

  std::vector<ShareResponse::Outcome> outcomes;

 private:
  ShareResponder respond_;
};

ShareResponse::Outcome apply_share_operation(ShareOffsets& offsets, const ShareStateRequest::Operation& operation) {
  if (!operation.is_load())
    return {offsets.save(operation.key, operation.token, operation.sequence, operation.snapshot)};
  auto loaded = offsets.load(operation.key, operation.leader_epoch);
  if (!loaded.ok()) return {loaded.error()};
  return {ErrorCode::none, loaded->token, std::move(loaded->snapshot)};
}

}  // namespace

Result<AppendedBatch, ErrorCode> ShareRequests::append_dead_letters(Replica& replica,
                                                                    const DeadLettersRequest& request) {
  const TopicImage* topic = broker_.image->find_topic(request.topic);
  if (topic == nullptr) return Failure(ErrorCode::unknown_topic_or_partition);
  // The audit log writes its batches through this path. No share group can write to the audit topic, because the name
  // of a dead-letter topic never begins with two underscores.
  if (is_internal_topic(topic->name) && topic->name != kAuditTopic) return Failure(ErrorCode::invalid_topic_exception);
  if (!replicas_.full_disk_of(replica).empty()) return Failure(ErrorCode::kafka_storage_error);
  const BatchToValidate input{
      .batch = request.batch, .rules = topics_.rules(*broker_.image, *topic), .now = broker_.wall};
  // A topic that validates schemas is refused, because its readers rely on them, and a dead letter may contain
  // anything.
  if (input.rules.schemas.is_on()) return Failure(ErrorCode::invalid_record);
  // The batch is not compressed, so max.message.bytes bounds the work, and the event loop's limit is not needed.
  const auto validated = validator_.validate(input, BatchValidator::Where::background_job);
  if (!validated.ok()) return Failure(validated.error().code);
  const auto appended = replica.append(*validated);
  if (!appended.ok()) return Failure(error_code(appended.error()));
  TopicMetrics& counts = metrics_.topic(topic->name);
  counts.bytes_in += validated->batch.size();
  counts.records_in += static_cast<uint64_t>(appended->last_offset - appended->first_offset + 1);
  return *appended;
}

void ShareRequests::serve(const ShareStateRequest& request, ShareResponder respond) {
  auto reply = std::make_unique<ShareStateReply>(request.operations.size(), std::move(respond));
  if (request.operations.empty()) return reply->send();
  const GroupCoordinators::Access access = groups_.find(request.operations.front().key.group);
  if (access.error != ErrorCode::none) return reply->refuse(access.error);
  ShareOffsets& offsets = access.coordinator->share_offsets();
  for (size_t i = 0; i < request.operations.size(); ++i)
    reply->outcomes[i] = apply_share_operation(offsets, request.operations[i]);
  offsets.respond(std::move(reply));
}

void ShareRequests::serve(const DeadLettersRequest& request, ShareResponder respond) {
  auto done = [respond = std::move(respond)](ErrorCode error) { respond({{ShareResponse::Outcome{error}}}); };
  const TopicImage* topic = broker_.image->find_topic(request.topic);
  // The error is retriable, because this node's image may be older than the sender's.
  if (topic == nullptr || topic->find(request.partition) == nullptr) return done(ErrorCode::not_leader_or_follower);
  appends_.append_and_commit(
      {.partition = {topic->name, request.partition},
       .timeout = Duration::from_ms(broker_.settings->get(settings::kOffsetsCommitTimeoutMs)),
       .append = [this, request](Replica& replica) { return append_dead_letters(replica, request); },
       .done = std::move(done)});
}

}  // namespace ottla
