#include "core/broker/partitions/internal_producer.h"

#include "core/broker/runtime/metrics.h"
#include "core/foundation/model/handles/groups.h"
#include "core/foundation/model/topic_name.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

InternalProducer::InternalProducer(const BrokerRuntime& broker, LeaderRouter& router, ReplicaManager& replicas,
                                   InternalAppends& appends, BatchValidator& validator)
    : broker_(broker), router_(router), replicas_(replicas), appends_(appends), validator_(validator) {
  router.serve<InternalProduceRequest>(std::bind_front(&InternalProducer::serve, this));
}

void InternalProducer::produce(TopicId topic, PartitionIndex partition, Bytes batch,
                               std::function<void(ErrorCode)> written) {
  router_.add({topic, partition, InternalProduceRequest{topic, partition, std::move(batch)}})
      .callbacks.emplace_back(
          [written = std::move(written)](const LeaderResponse::Outcome& outcome) { written(outcome.error); });
}

void InternalProducer::serve(const InternalProduceRequest& request, LeaderRouter::Responder respond) {
  auto done = [respond = std::move(respond)](ErrorCode error) { respond({{LeaderResponse::Outcome{error}}}); };
  const TopicImage* topic = broker_.image->find_topic(request.topic);
  // The error is retriable, because this node's image may be older than the sender's.
  if (topic == nullptr || topic->find(request.partition) == nullptr) return done(ErrorCode::not_leader_or_follower);
  appends_.append_and_commit({.partition = {topic->name, request.partition},
                              .timeout = Duration::from_ms(broker_.settings->get(settings::kOffsetsCommitTimeoutMs)),
                              .append = [this, request](Replica& replica) { return append(replica, request); },
                              .done = std::move(done)});
}

Result<AppendedBatch, ErrorCode> InternalProducer::append(Replica& replica, const InternalProduceRequest& request) {
  const TopicImage* topic = broker_.image->find_topic(request.topic);
  if (topic == nullptr) return Failure(ErrorCode::unknown_topic_or_partition);
  // The audit log writes its batches through this path. No share group can write to the audit topic, because the name
  // of a dead-letter topic never begins with two underscores.
  if (is_internal_topic(topic->name) && topic->name != kAuditTopic) return Failure(ErrorCode::invalid_topic_exception);
  if (!replicas_.full_disk_of(replica).empty()) return Failure(ErrorCode::kafka_storage_error);
  const BatchToValidate input{.batch = request.batch, .rules = broker_.topic_log_config(*topic), .now = broker_.wall};
  // A topic that validates schemas is refused, because its readers rely on them, and a dead letter may contain
  // anything.
  if (input.rules.schemas.is_on()) return Failure(ErrorCode::invalid_record);
  // The batch is not compressed, so max.message.bytes bounds the work, and the event loop's limit is not needed.
  const auto validated = validator_.validate(input, BatchValidator::Where::background_job);
  if (!validated.ok()) return Failure(validated.error().code);
  const auto appended = replica.append(*validated);
  if (!appended.ok()) return Failure(error_code(appended.error()));
  TopicMetrics& counts = broker_.metrics->topic(topic->name);
  counts.bytes_in += validated->batch.size();
  counts.records_in += static_cast<uint64_t>(appended->last_offset - appended->first_offset + 1);
  return *appended;
}

}  // namespace ottla
