// Produce, versions 3 to 13. Versions 0 to 2 are advertised, but a request in one of them closes the connection.
//
// Each partition's batch is validated, appended, and acknowledged when it is as safe as `acks` requires. With acks=1 it
// must be durable in the leader's log, as defined by the topic's ottla.durability. With acks=-1 the high watermark must
// have passed it. With acks=0 there is no response, so an error is reported by closing the connection. A duplicate
// batch is not stored again, and the response has its original offsets.
//
// A request waits if the log of one of its partitions is still being recovered, and no later request of the same
// connection begins until its batches are appended. So a producer's batches keep their order, whatever they wait for.
// That also holds when the request pauses because the turn's budget is used up.
//
// Small batches wait until the end of the turn, and share one write per log (api/append_queue.h).
//
// A topic may require that its records name registered schemas (partitions/schema_check.h). A batch with a schema that
// this broker has not seen waits in the same way, until the broker has looked it up.
//
// A transaction's first batch in a partition is checked with the transaction coordinator (transaction_check.h). Up to
// version 11 the producer must already have added the partition to the transaction. From version 12 on the broker adds
// it (KIP-890).
#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/broker/api/append_queue.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/ready_wait.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/health/health_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/registry/registry_module.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/purgatory.h"
#include "core/broker/transactions/transaction_module.h"
#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/handles/transactions.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/limits/produce.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/mirror_topics.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/replication/replica/replica.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla::api::produce {
namespace {

class ProduceQueue;

// A Produce request in progress. Each of its partitions goes through the stages below, and the response is sent when
// all are done. A partition may wait for its log, for the transaction's coordinator, for schemas, for a job that checks
// its batch, and for the disk or the ISR.
class ProduceOperation {
 public:
  static constexpr int16_t kAcksAll = -1;

  ProduceOperation(Services& services, RequestContextPtr context, const wire::ProduceRequest& request);

  // Continues the request as far as possible, and returns true once it is answered. The overload with a log checks only
  // the partitions that wait for that log.
  bool advance();
  bool advance(LogNumber log);
  // Parks the request until there is more to do.
  static void wait(ProduceOperation&& operation);
  // Responds now, with `error` for each partition that is not done.
  void fail_remaining(ErrorCode error);
  // Takes the results of the job that validated the large batches.
  void on_batches_validated(const BatchValidationJob& job);
  // Returns whether the request has to be parked anew: to start a validation job, to be woken by a pending transaction
  // check or schema lookup, or to watch its logs again after it has paused for the next turn. The result is always
  // false while a job runs or the request is paused.
  [[nodiscard]] bool needs_repark() const {
    return !has(Stage::validating) && !is_paused_ &&
           (has_paused_ || has(Stage::needs_validation_job) || (check_ != nullptr && !check_->waiting.has_value()) ||
            (has(Stage::awaiting_schemas) && !lookup_->waiting.has_value()));
  }
  // Returns whether the client has gone while the request only waits for a job or for acknowledgements. A request with
  // acks=0 is never abandoned, because its producer may close the connection at once and its batches must still be
  // appended.
  [[nodiscard]] bool abandoned() const {
    return request_->acks != 0 && !context_->open() &&
           (has(Stage::validating) || count(Stage::awaiting_acks) + count(Stage::done) == parts_.size());
  }
  // If the request has paused, schedules it to be woken in a later turn.
  void resume_later(DelayedId id) const {
    if (is_paused_) services_->purgatory->wake_later(id);
  }

 private:
  friend class ProduceQueue;

  enum class Stage : uint8_t {
    // The batch has not been appended yet, perhaps because its log is still loading.
    needs_append,
    // The transaction coordinator has to approve the partition first.
    needs_verification,
    verifying,
    // The transaction coordinator has responded, possibly with an error.
    verified,
    // The batch is too large to be validated on the event loop.
    needs_validation_job,
    validating,
    // The validation job has ended, possibly with an error.
    validated,
    // The batch cannot be validated with the cached schemas.
    needs_schemas,
    awaiting_schemas,
    // The batch waits in the AppendQueue.
    queued,
    // The batch is appended, but not yet as safe as `acks` requires.
    awaiting_acks,
    done,
  };
  static constexpr size_t kStageCount = static_cast<size_t>(Stage::done) + 1;
  // This is the cost of appending a small batch, in units of TurnBudget.
  static constexpr int64_t kCostOfAppend = 5;
  static constexpr int64_t kNoOffset = -1;
  static constexpr wire::Version kZstdMinVersion = 7;
  static constexpr wire::Version kTopicIdsMinVersion = 13;

  // Holds the state of one partition of the request. It is allocated in the request's arena.
  struct PartitionStatus {
    const wire::ProduceRequest::Partition* request = nullptr;
    wire::ProduceResponse::Partition* response = nullptr;
    // This is the index of the partition's topic, both in the request and in the response.
    uint32_t topic = 0;
    // In the stages `verified` and `validated`, this is an index into verified_.errors or validated_.
    uint32_t result = 0;
    Stage stage = Stage::needs_append;
    LogNumber log{0};
    // The verification guard (KIP-890) is set only if this batch begins a transaction in the partition.
    VerificationGuard guard{0};
    // This is true once the transaction coordinator has approved the partition.
    bool checked = false;
    // This is true if transaction verification is disabled.
    bool unchecked = false;
    // This is true once the schema lookup for this batch has been answered.
    bool has_schemas = false;
    // The batch was appended in this leader epoch.
    LeaderEpoch epoch = kNoLeaderEpoch;
    // This is the offset after the batch's last record, or 0 if the batch has not been appended.
    Offset end{0};
  };
  struct WatchedLog {
    LogNumber log{0};
    uint32_t part = 0;
    friend auto operator<=>(const WatchedLog&, const WatchedLog&) = default;
  };
  // Tracks a check that was sent to the transaction coordinator. The coordinator's response is dropped if the Produce
  // request has completed in the meantime.
  struct PendingVerification {
    // The result has one error code for each partition in the stage `verifying`, in their order.
    std::optional<TransactionCheckResult> result;
    std::optional<DelayedId> waiting;
  };
  // Tracks a lookup of the schemas that the request's batches name. Schemas are only ever added to its query, so each
  // answer also covers the batches of earlier lookups.
  struct PendingLookup {
    SchemaLookup::Query query;
    SchemaLookup::Answer answer;
    JobQueue::Handle job;
    // This is true if the schema lookup has been answered, but the partitions that wait for it have not continued yet.
    bool is_answered = false;
    std::optional<DelayedId> waiting;
  };

  [[nodiscard]] TopicLookup find_topic(const RequestAuthorizer& auth, Permission permission,
                                       const PartitionStatus& part) const;
  [[nodiscard]] TopicLookup refresh_topic(const PartitionStatus& part) const;
  [[nodiscard]] ErrorCode lookup_error(const TopicLookup& topic, ErrorCode error) const;
  [[nodiscard]] size_t count(Stage stage) const { return counts_[static_cast<size_t>(stage)]; }
  [[nodiscard]] bool has(Stage stage) const { return count(stage) > 0; }
  void set_stage(PartitionStatus& part, Stage stage) {
    --counts_[static_cast<size_t>(part.stage)];
    ++counts_[static_cast<size_t>(stage)];
    part.stage = stage;
  }

  bool append_all();
  bool finish();
  void append_verified(PartitionStatus& part);
  void append_validated(PartitionStatus& part);
  void append(PartitionStatus& part);
  void append(PartitionStatus& part, Replica& replica, const TopicImage& topic, LeaderAppend batch);
  void append_now(PartitionStatus& part, Replica& replica, const TopicImage& topic, const LeaderAppend& batch);
  void on_appended(PartitionStatus& part, const Replica& replica, const TopicImage& topic, const LeaderAppend& batch,
                   const AppendedBatch& appended);
  void check_committed(PartitionStatus& part);
  [[nodiscard]] static bool committed(int16_t acks, const Replica& replica, Offset end);

  bool check_transaction_start(PartitionStatus& part, Replica& replica);
  void send_check();
  [[nodiscard]] bool has_verification_result() const { return check_ != nullptr && check_->result.has_value(); }
  void take_verification_result();
  void fail_verification(PartitionStatus& part, ErrorCode error);
  void drop_guard(const PartitionStatus& part);

  [[nodiscard]] BatchToValidate to_validate(const PartitionStatus& part, const TopicImage* topic) const;
  void on_not_validated(PartitionStatus& part, const TopicImage& topic, const BatchValidationError& why);
  [[nodiscard]] bool may_look_up() const { return has(Stage::needs_schemas) && !has(Stage::awaiting_schemas); }
  void look_up_schemas();
  [[nodiscard]] bool has_lookup_result() const { return lookup_ != nullptr && lookup_->is_answered; }
  void take_lookup_result();

  std::vector<BatchToValidate> take_batches_for_job();
  std::span<const LogNumber> watch_logs();
  [[nodiscard]] std::vector<LogNumber> logs_loaded_meanwhile() const;

  void fail(PartitionStatus& part, ErrorCode error, std::string_view message = {});
  void fail(PartitionStatus& part, const BatchValidationError& validation_error);
  void fail(PartitionStatus& part, std::span<const SchemaViolation> violations);
  void fail_for_size(PartitionStatus& part, ErrorCode error, size_t limit, std::string_view topic_setting,
                     std::string_view node_setting);
  std::span<wire::ProduceResponse::RecordError> list_record_errors(PartitionStatus& part, size_t count);
  void record_rejected_batch(const PartitionStatus& part, ErrorCode why);
  void respond();
  void add_leader_hints();

  Services* services_;
  RequestContextPtr context_;
  const wire::ProduceRequest* request_;
  std::span<wire::ProduceResponse::Topic> topics_;
  std::span<PartitionStatus> parts_;
  // This counts the partitions in each stage.
  std::array<size_t, kStageCount> counts_{};
  // While the request is parked, this lists which partition waits for which log, sorted by log.
  std::span<WatchedLog> watched_;
  wire::ProduceResponse response_;
  // The pointer is set only while a check with the transaction coordinator is in flight.
  std::shared_ptr<PendingVerification> check_;
  // The schema lookup is created when the first partition needs it.
  std::shared_ptr<PendingLookup> lookup_;
  // This counts the record errors that the response lists so far, across all partitions.
  size_t record_errors_ = 0;
  bool failed_ = false;
  // These hold the transaction coordinator's results and the validation job's results, until the partitions take them.
  TransactionCheckResult verified_;
  std::vector<Result<LeaderAppend, BatchValidationError>> validated_;
  // The request's memory account is charged this many bytes for validated_.
  size_t validated_size_ = 0;
  // append_all() continues at this partition.
  size_t next_part_ = 0;
  // The request is paused if append_all() ran out of budget before the last partition.
  bool is_paused_ = false;
  // This is true if the request has paused for a later turn, and so has stopped watching its logs.
  bool has_paused_ = false;
  // A request may put batches into the ProduceQueue only on arrival, and not after it has been parked.
  bool may_queue_ = false;
};

class ProduceQueue final : public AppendQueue {
 public:
  explicit ProduceQueue(Services& services) : services_(services) { operations_.reserve(limits::kQueuedRequestsMax); }
  static ProduceQueue& of(const Services& services) { return static_cast<ProduceQueue&>(*services.append_queue); }

  // Runs a new request, and keeps it until flush() if it has queued a batch.
  void begin(ProduceOperation&& operation);
  // Queues a batch, or returns false if the caller has to append it at once. In that case all earlier batches have been
  // appended.
  bool add(ProduceOperation& operation, ProduceOperation::PartitionStatus& part, Replica& replica,
           const TopicImage& topic, LeaderAppend& batch);
  // Appends the queued batches to their logs. Their requests continue in flush().
  void write();
  bool flush() override;

 private:
  struct Entry {
    ProduceOperation* operation;
    ProduceOperation::PartitionStatus* part;
    // The pointer stays valid, because the metadata image does not change while a batch is queued.
    const TopicImage* topic;
    // This is an index into batches_, which is in the order of arrival.
    size_t batch;
  };

  // Appends one or more batches from the front of `entries`, which all belong to one log. Returns how many entries were
  // handled.
  size_t write_first(std::span<const Entry> entries);

  Services& services_;
  // This vector must never reallocate, because entries_ holds pointers to its elements.
  std::vector<ProduceOperation> operations_;
  std::vector<Entry> entries_;
  std::vector<LeaderAppend> batches_;
  // This is the total size of the queued batches, in bytes.
  size_t size_ = 0;
  bool is_writing_ = false;
  // These two members hold the batches of one write and the offsets that they get.
  std::vector<LeaderAppend> together_;
  std::array<AppendedBatch, limits::kBatchesInWriteMax> appended_;
};

ProduceOperation::ProduceOperation(Services& services, RequestContextPtr context, const wire::ProduceRequest& request)
    : services_(&services), context_(std::move(context)), request_(&request) {
  size_t count = 0;
  for (const auto& topic : request.topic_data) count += topic.partition_data.size();
  wire::Arena& arena = context_->arena();
  topics_ = arena.array<wire::ProduceResponse::Topic>(request.topic_data.size());
  parts_ = std::span(static_cast<PartitionStatus*>(arena.allocate(count * sizeof(PartitionStatus))), count);
  size_t at = 0;
  for (uint32_t i = 0; i < topics_.size(); ++i) {
    const auto& topic = request.topic_data[i];
    const auto results = arena.array<wire::ProduceResponse::Partition>(topic.partition_data.size());
    topics_[i].name = topic.name;
    topics_[i].topic_id = topic.topic_id;
    topics_[i].partition_responses = results;
    for (size_t j = 0; j < results.size(); ++j) {
      results[j].index = topic.partition_data[j].index;
      results[j].base_offset = kNoOffset;
      parts_[at++] = PartitionStatus{.request = &topic.partition_data[j], .response = &results[j], .topic = i};
    }
  }
  counts_[static_cast<size_t>(Stage::needs_append)] = count;
  response_.responses = topics_;
}

TopicLookup ProduceOperation::find_topic(const RequestAuthorizer& auth, Permission permission,
                                         const PartitionStatus& part) const {
  const auto& topic = request_->topic_data[part.topic];
  return context_->version() >= kTopicIdsMinVersion ? auth.find_topic(permission, topic.topic_id)
                                                    : auth.find_topic(permission, topic.name.view());
}

// Looks the topic up again, because it may have been deleted or the client's permission revoked while the request
// waited.
TopicLookup ProduceOperation::refresh_topic(const PartitionStatus& part) const {
  return find_topic(RequestAuthorizer(*services_, *context_).quiet(), AclOperation::write, part);
}

// Clients that name topics by id get UNKNOWN_TOPIC_ID.
ErrorCode ProduceOperation::lookup_error(const TopicLookup& topic, ErrorCode error) const {
  if (!topic.allowed) return ErrorCode::topic_authorization_failed;
  return topic.image == nullptr && context_->version() >= kTopicIdsMinVersion ? ErrorCode::unknown_topic_id : error;
}

// Returns false if the request has paused because the turn's budget is used up.
bool ProduceOperation::append_all() {
  for (; next_part_ < parts_.size(); ++next_part_) {
    PartitionStatus& part = parts_[next_part_];
    if (part.stage != Stage::needs_append && part.stage != Stage::verified && part.stage != Stage::validated) continue;
    if (!services_->budget.has_left()) {
      is_paused_ = has_paused_ = true;
      return false;
    }
    services_->budget.spend(1);
    if (part.stage == Stage::verified) {
      append_verified(part);
    } else if (part.stage == Stage::validated) {
      append_validated(part);
    } else {
      append(part);
    }
  }
  next_part_ = 0;
  is_paused_ = false;
  if (!validated_.empty()) {
    validated_.clear();
    context_->memory().release(validated_size_);
  }
  return true;
}

bool ProduceOperation::advance() {
  // The loop is needed because a transaction check or a schema lookup on this node may be answered at once.
  do {
    take_verification_result();
    take_lookup_result();
    if (!append_all()) return finish();
    if (check_ == nullptr && has(Stage::needs_verification)) send_check();
    if (may_look_up()) look_up_schemas();
  } while (has_verification_result() || has_lookup_result());
  for (PartitionStatus& part : parts_) {
    if (part.stage == Stage::awaiting_acks) check_committed(part);
  }
  return finish();
}

bool ProduceOperation::advance(LogNumber log) {
  if (is_paused_ || has_verification_result() || has_lookup_result()) return advance();
  const auto first = std::lower_bound(watched_.begin(), watched_.end(), WatchedLog{.log = log});
  for (auto at = first; at != watched_.end() && at->log == log; ++at) {
    if (parts_[at->part].stage != Stage::needs_append) continue;
    if (!services_->budget.has_left()) return advance();
    append(parts_[at->part]);
  }
  if ((check_ == nullptr && has(Stage::needs_verification)) || may_look_up()) return advance();
  for (auto at = first; at != watched_.end() && at->log == log; ++at) {
    if (parts_[at->part].stage == Stage::awaiting_acks) check_committed(parts_[at->part]);
  }
  return finish();
}

bool ProduceOperation::finish() {
  const size_t done = count(Stage::done);
  if (done + count(Stage::queued) + count(Stage::awaiting_acks) == parts_.size()) {
    context_->unmute_connection();
  } else {
    context_->mute_connection();
  }
  if (done < parts_.size()) return false;
  respond();
  return true;
}

// --- Validation

void ProduceOperation::append(PartitionStatus& part) {
  constexpr std::string_view kAdminClientId = "__admin_client";
  const TopicLookup found = find_topic(RequestAuthorizer(*services_, *context_), AclOperation::write, part);
  const TopicImage* topic = found.image;
  const PartitionAccess access =
      services_->partitions->lookup.access_leader(topic, PartitionIndex(part.request->index));
  part.log = access.number;
  if (access.error != ErrorCode::none) return fail(part, lookup_error(found, access.error));
  if (is_internal_topic(topic->name) && (context_->client_id() != kAdminClientId || is_protected_topic(topic->name))) {
    return fail(part, ErrorCode::invalid_topic_exception, "Cannot append to an internal topic.");
  }
  if (services_->topic_log_config(*topic).is_mirror) {
    return fail(
        part, kMirrorRefusal,
        "The topic is a read-only mirror, or is being restored. `ottla mirror promote` lets producers write to a "
        "mirror.");
  }
  if (access.replica->is_read_only()) {
    return fail(part, ErrorCode::policy_violation,
                "The topic is attached read-only. `ottla tier take-over` lets producers write to it.");
  }
  if (request_->acks == kAcksAll && !access.replica->has_min_isr()) {
    return fail(part, ErrorCode::not_enough_replicas);
  }
  if (services_->health->foreign_nodes.is_claimed()) {
    return fail(part, ErrorCode::not_enough_replicas,
                "This node bootstrapped a new cluster, but nodes of another cluster claim it. See `ottla cluster`.");
  }
  if (const std::string full = services_->partitions->replicas.full_disk_of(*access.replica); !full.empty()) {
    return fail(part, ErrorCode::kafka_storage_error, context_->arena().copy(full).view());
  }
  // The request is woken when the log becomes ready.
  if (!access.replica->ready()) return;
  if (part.request->records.is_null()) {
    return fail(part, ErrorCode::invalid_record, "A partition of a Produce request must have exactly one batch.");
  }

  if (!check_transaction_start(part, *access.replica)) return;
  const auto validated =
      services_->partitions->validator.validate(to_validate(part, topic), BatchValidator::Where::event_loop);
  services_->budget.spend(services_->partitions->validator.last_work());
  if (validated.ok()) return append(part, *access.replica, *topic, *validated);
  on_not_validated(part, *topic, validated.error());
}

BatchToValidate ProduceOperation::to_validate(const PartitionStatus& part, const TopicImage* topic) const {
  BatchToValidate input{.batch = context_->frame().slice_of(part.request->records->view()),
                        .rules = topic != nullptr ? services_->topic_log_config(*topic) : TopicLogConfig(),
                        .now = services_->wall,
                        .zstd_allowed = context_->version() >= kZstdMinVersion,
                        .uncompressed_size_max = uncompressed_size_max(services_->memory)};
  if (topic == nullptr || !input.rules.schemas.is_on()) return input;
  input.topic = topic->name;
  input.image = services_->image;
  input.schemas = part.has_schemas ? lookup_->answer.schemas : services_->registry->lookup.cached();
  input.are_schemas_current = part.has_schemas && lookup_->answer.is_current &&
                              (lookup_->answer.are_parsed || !input.rules.schemas.needs_parsed_schemas());
  return input;
}

void ProduceOperation::on_not_validated(PartitionStatus& part, const TopicImage& topic,
                                        const BatchValidationError& why) {
  if (why.too_large_for_event_loop) return set_stage(part, Stage::needs_validation_job);
  if (why.job_size_max) report_limit(*services_->sink, Limit::job_memory, context_->account_name(), *why.job_size_max);
  if (why.exceeds_topic_limit) {
    const size_t limit = std::min(services_->topic_log_config(topic).batch_size_max, limits::kBatchSizeMax);
    return fail_for_size(part, why.code, limit, settings::kMaxMessageBytes.name, "message.max.bytes");
  }
  if (why.record_size_max.has_value()) {
    // The first sentence matches Kafka's error message, which users search for.
    const std::string message =
        "A decompressed record exceeds the configured maximum record size of " + std::to_string(*why.record_size_max) +
        ". Send smaller records, or raise max.decompressed.message.bytes of the topic or broker.";
    return fail(part, why.code, context_->arena().copy(message).view());
  }
  if (why.schemas.limit.has_value()) {
    report_limit(*services_->sink, *why.schemas.limit, context_->account_name());
    return fail(part, why.code, context_->arena().copy(why.schemas.violations.front().message).view());
  }
  const std::vector<SchemaKey>& needed = why.schemas.needed;
  if (needed.empty() && why.schemas.has_costly_payload)
    report_limit(*services_->sink, Limit::job_work, context_->account_name());
  if (needed.empty()) return why.schemas.violations.empty() ? fail(part, why) : fail(part, why.schemas.violations);

  // Every producer retries after NOT_ENOUGH_REPLICAS. Kafka also returns that error when a transaction's coordinator is
  // not available.
  constexpr ErrorCode kRetry = ErrorCode::not_enough_replicas;
  if (part.has_schemas && lookup_->answer.is_refused)
    return fail(part, kRetry, "The waiting requests refer to more schemas than ottla.memory.budget.bytes allows.");
  if (part.has_schemas)
    return fail(part, kRetry, "The batch cannot be validated while the schema registry has no leader.");
  if (lookup_ == nullptr) lookup_ = std::make_shared<PendingLookup>();
  SchemaLookup::Query& query = lookup_->query;
  if (query.keys.size() >= limits::kSchemaLookupMax)
    return fail(part, kRetry, "The request refers to too many new schemas.");
  query.user = context_->account_name();
  query.keys.insert(needed.begin(), needed.end());
  query.subjects.insert({topic.name + "-key", topic.name + "-value"});
  query.parses |= services_->topic_log_config(topic).schemas.needs_parsed_schemas();
  set_stage(part, Stage::needs_schemas);
}

void ProduceOperation::look_up_schemas() {
  for (PartitionStatus& part : parts_) {
    if (part.stage == Stage::needs_schemas) set_stage(part, Stage::awaiting_schemas);
  }
  services_->registry->lookup.look_up(
      lookup_->query, std::shared_ptr<JobQueue::Handle>(lookup_, &lookup_->job),
      [&services = *services_, out = std::weak_ptr(lookup_)](SchemaLookup::Answer answer) {
        const std::shared_ptr<PendingLookup> pending = out.lock();
        // The Produce request may have been answered in the meantime.
        if (pending == nullptr) return;
        pending->answer = std::move(answer);
        pending->is_answered = true;
        if (pending->waiting) services.purgatory->wake(*pending->waiting, DelayedOperation::Wake::completed);
      });
}

void ProduceOperation::take_lookup_result() {
  if (!has_lookup_result()) return;
  lookup_->is_answered = false;
  // The next schema lookup may be answered at once, and must not wake this request while it is running.
  lookup_->waiting.reset();
  for (PartitionStatus& part : parts_) {
    if (part.stage != Stage::awaiting_schemas) continue;
    part.has_schemas = true;
    set_stage(part, Stage::needs_append);
  }
  next_part_ = 0;
}

// --- Append

void ProduceOperation::append(PartitionStatus& part, Replica& replica, const TopicImage& topic, LeaderAppend batch) {
  services_->budget.spend(kCostOfAppend + static_cast<int64_t>(batch.batch.size() / 2048));
  batch.guard = part.guard;
  batch.verification_required &= !part.unchecked;
  if (ProduceQueue::of(*services_).add(*this, part, replica, topic, batch)) return set_stage(part, Stage::queued);
  append_now(part, replica, topic, batch);
}

void ProduceOperation::append_now(PartitionStatus& part, Replica& replica, const TopicImage& topic,
                                  const LeaderAppend& batch) {
  const BatchView view = BatchView::only(batch.batch).value();
  if (const auto why = services_->partitions->rejected_batches.pending_error(replica.log(), view))
    return fail(part, *why);
  const auto appended = replica.append(batch);
  if (appended.ok()) return on_appended(part, replica, topic, batch, *appended);
  if (appended.error() == LogError::batch_too_large) {
    const auto limit = static_cast<size_t>(services_->topic_settings(topic).get(settings::kSegmentBytes));
    return fail_for_size(part, error_code(appended.error()), limit, settings::kSegmentBytes.name, "log.segment.bytes");
  }
  if (appended.error() == LogError::out_of_order_sequence &&
      replica.log().producers().has_stored(view, replica.high_watermark()))
    return fail(part, ErrorCode::duplicate_sequence_number);
  if (appended.error() != LogError::not_ready) {
    return fail(part, error_code(appended.error()), text(appended.error().code()));
  }
  // The request is woken when the log becomes ready.
  set_stage(part, Stage::needs_append);
}

void ProduceOperation::on_appended(PartitionStatus& part, const Replica& replica, const TopicImage& topic,
                                   const LeaderAppend& batch, const AppendedBatch& appended) {
  const BatchView view = BatchView::only(batch.batch).value();
  services_->partitions->rejected_batches.appended(replica.log(), view);
  TopicMetrics& counts = services_->metrics->topic(topic.name);
  counts.bytes_in += view.size();
  counts.records_in += static_cast<uint64_t>(view.record_count());

  part.response->base_offset = appended.first_offset.value();
  part.response->log_start_offset = replica.log_start().value();
  if (appended.duplicate || batch.timestamp_type == TimestampType::log_append_time) {
    part.response->log_append_time_ms = appended.timestamp.ms();
  }
  part.epoch = replica.leader_epoch();
  part.end = appended.last_offset + 1;
  set_stage(part, request_->acks == 0 ? Stage::done : Stage::awaiting_acks);
}

// --- One write for each log and turn

void ProduceQueue::begin(ProduceOperation&& operation) {
  if (operations_.size() == limits::kQueuedRequestsMax) flush();
  ProduceOperation& begun = operations_.emplace_back(std::move(operation));
  // Batches with acks=0 are appended at once and never queued. Their producer may close its connection right after
  // sending, which would drop its later requests if they were still waiting behind a queued one.
  begun.may_queue_ = begun.request_->acks != 0;
  const bool is_answered = begun.advance();
  begun.may_queue_ = false;
  if (begun.has(ProduceOperation::Stage::queued)) return;
  if (!is_answered) ProduceOperation::wait(std::move(begun));
  operations_.pop_back();
}

// The first batch of a transaction is appended at once, so that the producer's next batch finds the transaction open.
bool ProduceQueue::add(ProduceOperation& operation, ProduceOperation::PartitionStatus& part, Replica& replica,
                       const TopicImage& topic, LeaderAppend& batch) {
  const size_t size = batch.batch.size();
  if (size_ + size > limits::kQueuedBatchesSizeMax) write();
  if (!operation.may_queue_ || size > limits::kQueuedBatchSizeMax || batch.guard != VerificationGuard(0) ||
      !replica.log().appender.has_room(static_cast<int64_t>(size_ + size), batch)) {
    write();
    return false;
  }
  entries_.push_back({&operation, &part, &topic, batches_.size()});
  batches_.push_back(std::move(batch));
  size_ += size;
  return true;
}

void ProduceQueue::write() {
  if (entries_.empty() || std::exchange(is_writing_, true)) return;
  std::ranges::sort(entries_, {}, [](const Entry& entry) { return std::pair(entry.part->log, entry.batch); });
  for (std::span<const Entry> rest = entries_; !rest.empty();) {
    size_t count = 1;
    const size_t count_max = std::min(rest.size(), limits::kBatchesInWriteMax);
    while (count < count_max && rest[count].part->log == rest.front().part->log) ++count;
    rest = rest.subspan(write_first(rest.first(count)));
  }
  entries_.clear();
  batches_.clear();
  size_ = 0;
  is_writing_ = false;
}

size_t ProduceQueue::write_first(std::span<const Entry> entries) {
  const Entry& first = entries.front();
  Replica* const found = services_.partitions->replicas.find(first.part->log);
  if (found == nullptr) {
    first.operation->fail(*first.part, ErrorCode::not_leader_or_follower);
    return 1;
  }
  Replica& replica = *found;
  size_t count = 0;
  if (entries.size() > 1) {
    for (const Entry& entry : entries) {
      const LeaderAppend& batch = batches_[entry.batch];
      if (services_.partitions->rejected_batches.pending_error(replica.log(), BatchView::only(batch.batch).value()))
        break;
      together_.push_back(batch);
    }
    count = replica.append_together(together_, appended_);
    together_.clear();
  }
  for (size_t at = 0; at < count; ++at) {
    const Entry& entry = entries[at];
    entry.operation->on_appended(*entry.part, replica, *entry.topic, batches_[entry.batch], appended_[at]);
  }
  if (count > 0) return count;
  first.operation->append_now(*first.part, replica, *first.topic, batches_[first.batch]);
  return 1;
}

bool ProduceQueue::flush() {
  if (operations_.empty()) return false;
  write();
  for (ProduceOperation& operation : operations_) {
    if (!operation.advance()) ProduceOperation::wait(std::move(operation));
  }
  operations_.clear();
  return true;
}

// --- Commit

void ProduceOperation::check_committed(PartitionStatus& part) {
  const Replica* replica = services_->partitions->replicas.find(part.log);
  if (replica == nullptr) return fail(part, ErrorCode::not_leader_or_follower);
  // The leader epoch is checked before the high watermark. After a leader change the batch may have been truncated, and
  // the high watermark may still rise past its offset.
  if (replica->leader_epoch() != part.epoch || !replica->is_leader()) {
    return fail(part, ErrorCode::not_leader_or_follower);
  }
  if (committed(request_->acks, *replica, part.end)) {
    set_stage(part, Stage::done);
    if (request_->acks == kAcksAll && !replica->has_min_isr()) {
      fail(part, ErrorCode::not_enough_replicas_after_append);
    }
    return;
  }
  const ErrorCode error = replica->check_leader(kNoLeaderEpoch);
  if (error != ErrorCode::none) fail(part, error);
}

bool ProduceOperation::committed(int16_t acks, const Replica& replica, Offset end) {
  return (acks == kAcksAll ? replica.high_watermark() : replica.durable_end()) >= end;
}

// --- Transactions: the coordinator verifies or adds the partition before its first batch

constexpr wire::Version kAbortableErrorMinVersion = 11;
constexpr wire::Version kTransactionV2MinVersion = 12;

BatchView batch_of(const wire::ProduceRequest::Partition& partition) {
  const auto batch = BatchView::only(partition.records->view());
  OTTLA_ASSERT(batch.ok());
  return *batch;
}

// Returns false if the batch was refused, or has to be checked with its transaction coordinator first. A malformed
// batch passes here, because validation refuses it later with a better message.
bool ProduceOperation::check_transaction_start(PartitionStatus& part, Replica& replica) {
  const auto batch = BatchView::only(part.request->records->view());
  if (part.checked || !batch.ok() || !batch->attributes().transactional() || !batch->has_producer()) return true;
  if (request_->transactional_id.or_empty().empty()) {
    fail(part, ErrorCode::transactional_id_authorization_failed,
         "The batch is transactional, but the request has no transactional id.");
    return false;
  }
  const bool adds = context_->version() >= kTransactionV2MinVersion;
  part.unchecked = !adds && !services_->settings->get(settings::kTransactionPartitionVerificationEnable);
  if (part.unchecked) return true;
  part.guard = replica.log().appender.start_verification(batch->producer_id(), batch->producer_epoch());
  // The log issues no verification guard if the transaction is already open in this partition, or if the producer's
  // epoch is stale. In the second case the log will refuse the batch.
  if (part.guard == VerificationGuard(0)) return true;
  // With transactions v2 every transaction has its own epoch, so its first batch has sequence 0. A batch with another
  // sequence has overtaken the first one. (A non-transactional producer may start at any sequence, because the log may
  // have forgotten it.)
  if (adds && batch->base_sequence() != Sequence(0) && !replica.log().producers().find(batch->producer_id())) {
    drop_guard(part);
    fail(part, ErrorCode::out_of_order_sequence_number);
    return false;
  }
  set_stage(part, Stage::needs_verification);
  return false;
}

void ProduceOperation::send_check() {
  TransactionCheck check{.id = std::string(request_->transactional_id->view()),
                         .producer = {},
                         .adds = context_->version() >= kTransactionV2MinVersion,
                         .partitions = {}};
  for (PartitionStatus& part : parts_) {
    if (part.stage != Stage::needs_verification) continue;
    const TopicLookup topic = refresh_topic(part);
    // The topic may have been deleted, or the client's permission revoked, since the request arrived.
    if (topic.image == nullptr) {
      fail(part, lookup_error(topic, ErrorCode::unknown_topic_or_partition));
      continue;
    }
    const BatchView batch = batch_of(*part.request);
    const ProducerIdAndEpoch producer{batch.producer_id(), batch.producer_epoch()};
    if (check.partitions.empty()) check.producer = producer;
    if (producer != check.producer) {
      fail(part, ErrorCode::invalid_producer_id_mapping,
           "All transactional batches in a request must come from one producer.");
      continue;
    }
    set_stage(part, Stage::verifying);
    check.partitions.push_back({topic.image->name, PartitionIndex(part.request->index)});
  }
  if (check.partitions.empty()) return;
  check_ = std::make_shared<PendingVerification>();
  services_->transactions->checks.check(
      std::move(check), [&services = *services_, out = std::weak_ptr(check_)](const TransactionCheckResult& result) {
        const std::shared_ptr<PendingVerification> pending = out.lock();
        // The Produce request may have been answered in the meantime.
        if (pending == nullptr) return;
        pending->result = result;
        if (pending->waiting) services.purgatory->wake(*pending->waiting, DelayedOperation::Wake::completed);
      });
}

void ProduceOperation::take_verification_result() {
  if (!has_verification_result()) return;
  verified_ = std::move(*std::exchange(check_, nullptr)->result);
  uint32_t at = 0;
  for (PartitionStatus& part : parts_) {
    if (part.stage != Stage::verifying) continue;
    part.result = at++;
    set_stage(part, Stage::verified);
  }
  next_part_ = 0;
}

void ProduceOperation::append_verified(PartitionStatus& part) {
  Replica* replica = services_->partitions->replicas.find(part.log);
  const BatchView batch = batch_of(*part.request);
  const ErrorCode error =
      replica == nullptr ? verified_.errors[part.result]
                         : effective_error(verified_, part.result, replica->log().producers(), batch.producer_id());
  if (error != ErrorCode::none) return fail_verification(part, error);
  part.checked = true;
  set_stage(part, Stage::needs_append);
  // The previous transaction's marker may have cleared the verification guard while the coordinator was asked. Taking a
  // new guard is safe, because a marker of the current transaction would have raised the producer's epoch.
  if (replica != nullptr && context_->version() >= kTransactionV2MinVersion) {
    part.guard = replica->log().appender.start_verification(batch.producer_id(), batch.producer_epoch());
  }
  append(part);
}

void ProduceOperation::fail_verification(PartitionStatus& part, ErrorCode error) {
  const ErrorCode translated =
      error_for_producer(error, context_->version() >= kAbortableErrorMinVersion, ErrorCode::not_enough_replicas);
  drop_guard(part);
  fail(part, translated, "The transaction's coordinator refused the batch.");
}

// Drops the verification guard when the coordinator has refused, or when the request stops waiting for the coordinator.
void ProduceOperation::drop_guard(const PartitionStatus& part) {
  Replica* replica = services_->partitions->replicas.find(part.log);
  if (replica != nullptr) replica->log().appender.drop_verification(batch_of(*part.request).producer_id(), part.guard);
}

// --- Waiting: for logs to advance, for the coordinator's response, or for the job that validates batches

class DelayedProduce final : public DelayedOperation {
 public:
  explicit DelayedProduce(ProduceOperation&& operation) : operation_(std::move(operation)) {}
  void set_parked_id(DelayedId id) {
    id_ = id;
    operation_.resume_later(id);
  }

  bool wake(Wake why, LogNumber log) override {
    switch (why) {
      case Wake::advanced: return operation_.advance(log) || repark_if_needed();
      case Wake::completed: return operation_.advance() || repark_if_needed();
      case Wake::deadline: operation_.fail_remaining(ErrorCode::request_timed_out); return true;
      case Wake::stopping: operation_.fail_remaining(ErrorCode::not_leader_or_follower); return true;
    }
    OTTLA_UNREACHABLE("a reason to wake");
  }
  bool job_ended(const Job& job) override {
    operation_.on_batches_validated(finished<BatchValidationJob>(job));
    if (!operation_.advance()) ProduceOperation::wait(std::move(operation_));
    return true;
  }
  [[nodiscard]] bool abandoned() const override { return operation_.abandoned(); }

  JobQueue::Handle job;

 private:
  bool repark_if_needed() {
    operation_.resume_later(id_);
    if (!operation_.needs_repark()) return false;
    ProduceOperation::wait(std::move(operation_));
    return true;
  }

  ProduceOperation operation_;
  DelayedId id_{0};
};

void ProduceOperation::wait(ProduceOperation&& operation) {
  Services& services = *operation.services_;
  // The request's timeout is meant for replication, so it applies only with acks=-1 and not during a pause. Otherwise
  // the request waits longer, so that the client gets the outcome of its batch.
  const Duration requested_wait = Duration::from_ms(std::max<int64_t>(operation.request_->timeout_ms, 0));
  const Duration wait_max = operation.request_->acks == kAcksAll && !operation.is_paused_
                                ? requested_wait
                                : std::max(requested_wait, kReadyWaitMax);
  const Instant deadline = operation.context_->received() + wait_max;
  const std::shared_ptr<PendingVerification> check = operation.check_;
  const std::shared_ptr<PendingLookup> lookup = operation.has(Stage::awaiting_schemas) ? operation.lookup_ : nullptr;
  std::vector<BatchToValidate> batches = operation.take_batches_for_job();
  std::span<const LogNumber> logs;
  std::vector<LogNumber> loaded;
  if (batches.empty() && !operation.is_paused_) {
    logs = operation.watch_logs();
    if (std::exchange(operation.has_paused_, false)) loaded = operation.logs_loaded_meanwhile();
  }
  const RequestContext& context = *operation.context_;
  auto* delayed = new (services.purgatory->memory()) DelayedProduce(std::move(operation));
  std::unique_ptr<DelayedOperation> parked(delayed);
  DelayedId id{0};
  if (batches.empty()) {
    id = services.purgatory->park(std::move(parked), deadline, logs);
  } else {
    delayed->job =
        services.jobs->start_for(context.account_name(), std::make_unique<BatchValidationJob>(std::move(batches)));
    id = services.purgatory->await_job(delayed->job.id(), std::move(parked), deadline);
  }
  delayed->set_parked_id(id);
  for (const LogNumber log : loaded) services.purgatory->wake_later(id, log);
  if (check != nullptr) check->waiting = id;
  if (lookup != nullptr) lookup->waiting = id;
}

// Returns the logs that may have finished loading while the request was paused and did not watch them.
std::vector<LogNumber> ProduceOperation::logs_loaded_meanwhile() const {
  std::vector<LogNumber> loaded;
  for (const PartitionStatus& part : parts_) {
    if (part.stage != Stage::needs_append) continue;
    const Replica* replica = services_->partitions->replicas.find(part.log);
    if (replica == nullptr || !replica->is_leader() || replica->state() != ReplicaState::loading)
      loaded.push_back(part.log);
  }
  return loaded;
}

std::vector<BatchToValidate> ProduceOperation::take_batches_for_job() {
  std::vector<BatchToValidate> batches;
  if (is_paused_ || !has(Stage::needs_validation_job)) return batches;
  for (PartitionStatus& part : parts_) {
    if (part.stage != Stage::needs_validation_job) continue;
    set_stage(part, Stage::validating);
    batches.push_back(to_validate(part, refresh_topic(part).image));
    if (batches.size() == limits::kJobBatchesMax) break;
  }
  return batches;
}

// Returns the logs of all unfinished partitions. Each log is listed once, even if the request names its partition
// twice.
std::span<const LogNumber> ProduceOperation::watch_logs() {
  const size_t waiting = parts_.size() - count(Stage::done);
  watched_ = context_->arena().array<WatchedLog>(waiting);
  size_t count = 0;
  for (uint32_t at = 0; at < parts_.size(); ++at) {
    if (parts_[at].stage != Stage::done) watched_[count++] = {.log = parts_[at].log, .part = at};
  }
  std::sort(watched_.begin(), watched_.end());
  const std::span<LogNumber> logs = context_->arena().array<LogNumber>(waiting);
  count = 0;
  for (const WatchedLog& watched : watched_) {
    if (count == 0 || logs[count - 1] != watched.log) logs[count++] = watched.log;
  }
  return logs.first(count);
}

void ProduceOperation::on_batches_validated(const BatchValidationJob& job) {
  validated_ = std::vector(job.results());
  context_->memory().charge(validated_size_ = job.converted_size());
  uint32_t at = 0;
  for (PartitionStatus& part : parts_) {
    if (part.stage != Stage::validating) continue;
    part.result = at++;
    set_stage(part, part.result < validated_.size() ? Stage::validated : Stage::needs_validation_job);
  }
  next_part_ = 0;
}

void ProduceOperation::append_validated(PartitionStatus& part) {
  const auto& result = validated_[part.result];
  const TopicLookup topic = refresh_topic(part);
  const PartitionAccess access =
      services_->partitions->lookup.access_leader(topic.image, PartitionIndex(part.request->index));
  if (access.error != ErrorCode::none) {
    fail(part, lookup_error(topic, access.error));
  } else if (!result.ok()) {
    on_not_validated(part, *topic.image, result.error());
  } else if (!access.replica->ready()) {
    // The log was ready when the validation job began, but is being repaired now.
    fail(part, ErrorCode::not_leader_or_follower);
  } else {
    append(part, *access.replica, *topic.image, *result);
  }
}

// --- The response

void ProduceOperation::fail(PartitionStatus& part, ErrorCode error, std::string_view message) {
  OTTLA_ASSERT(error != ErrorCode::unknown_server_error && error != ErrorCode::none, error);
  wire::ProduceResponse::Partition& response = *part.response;
  response.error_code = static_cast<int16_t>(error);
  response.base_offset = kNoOffset;
  response.log_append_time_ms = Timestamp::none().ms();
  response.log_start_offset = kNoOffset;
  if (!message.empty()) response.error_message = message;
  if (part.end == Offset(0) && is_retriable(error)) record_rejected_batch(part, error);
  set_stage(part, Stage::done);
  failed_ = true;
  if (const TopicImage* topic = refresh_topic(part).image; topic != nullptr) {
    ++services_->metrics->topic(topic->name).failed_produces;
  }
}

// Clients fail the records that the response lists as invalid, and may send the other records again.
void ProduceOperation::fail(PartitionStatus& part, const BatchValidationError& validation_error) {
  fail(part, validation_error.code, validation_error.message);
  const auto errors = list_record_errors(part, validation_error.records.size());
  if (errors.empty()) return;
  wire::Arena& arena = context_->arena();
  // This is Kafka's own error message, which users search for.
  std::string no_key = "Compacted topic cannot accept message without key in topic partition ";
  if (const TopicImage* topic = refresh_topic(part).image) no_key += topic->name;
  const wire::String no_key_text = arena.copy(no_key + "-" + std::to_string(part.request->index));
  for (size_t i = 0; i < errors.size(); ++i) {
    const BatchError& record = validation_error.records[i];
    errors[i].batch_index = record.record_index;
    errors[i].batch_index_error_message =
        record.kind == BatchErrorKind::key_missing ? no_key_text : wire::String(batch_error_message(record.kind));
  }
}

// Some clients show only the partition's error message, so that message repeats the first violation.
void ProduceOperation::fail(PartitionStatus& part, std::span<const SchemaViolation> violations) {
  wire::Arena& arena = context_->arena();
  const SchemaViolation& first = violations.front();
  fail(
      part, ErrorCode::invalid_record,
      arena.copy("Record " + std::to_string(first.record_index) + " of the batch is invalid. " + first.message).view());
  const auto errors = list_record_errors(part, violations.size());
  for (size_t i = 0; i < errors.size(); ++i) {
    errors[i].batch_index = violations[i].record_index;
    errors[i].batch_index_error_message = arena.copy(violations[i].message);
  }
}

void ProduceOperation::fail_for_size(PartitionStatus& part, ErrorCode error, size_t limit,
                                     std::string_view topic_setting, std::string_view node_setting) {
  const std::string message = "The batch is larger than the " + std::to_string(limit) + " bytes that the topic's " +
                              std::string(topic_setting) + " allows. Its default is the broker's " +
                              std::string(node_setting) + ".";
  fail(part, error, context_->arena().copy(message).view());
}

// Makes room in the response for up to `count` record errors.
std::span<wire::ProduceResponse::RecordError> ProduceOperation::list_record_errors(PartitionStatus& part,
                                                                                   size_t count) {
  const auto errors = context_->arena().array<wire::ProduceResponse::RecordError>(
      std::min(count, limits::kRecordErrorsMax - record_errors_));
  record_errors_ += errors.size();
  part.response->record_errors = errors;
  return errors;
}

// The producer will retry the rejected batch. The rejection is recorded so that its later batches are not appended
// first.
void ProduceOperation::record_rejected_batch(const PartitionStatus& part, ErrorCode why) {
  // Queued batches are written first, because appending an earlier batch afterwards would clear the recorded rejection.
  ProduceQueue::of(*services_).write();
  const Replica* replica = services_->partitions->replicas.find(part.log);
  if (replica == nullptr || part.request->records.is_null()) return;
  const auto batch = BatchView::only(part.request->records->view());
  if (batch.ok()) services_->partitions->rejected_batches.refused(replica->log(), *batch, why);
}

void ProduceOperation::fail_remaining(ErrorCode error) {
  for (PartitionStatus& part : parts_) {
    if (part.stage == Stage::verifying || part.stage == Stage::verified) drop_guard(part);
    if (part.stage != Stage::done) fail(part, error);
  }
  respond();
}

void ProduceOperation::respond() {
  constexpr wire::Version kLeaderHintsMinVersion = 10;
  if (request_->acks == 0) {
    if (failed_) {
      context_->close_connection("an error in a Produce request with acks=0");
    } else {
      context_->finish_without_response();
    }
    return;
  }
  if (failed_ && context_->version() >= kLeaderHintsMinVersion) add_leader_hints();
  context_->respond(response_);
}

void ProduceOperation::add_leader_hints() {
  LeaderEndpoints<wire::ProduceResponse::NodeEndpoint> endpoints(*services_->image, context_->arena());
  for (const PartitionStatus& part : parts_) {
    if (part.response->error_code != static_cast<int16_t>(ErrorCode::not_leader_or_follower)) continue;
    const TopicImage* topic = refresh_topic(part).image;
    if (topic == nullptr) continue;
    const CurrentLeader hint =
        services_->partitions->lookup.current_leader(*topic, PartitionIndex(part.request->index), context_->listener());
    part.response->current_leader = {.leader_id = hint.leader_id, .leader_epoch = hint.leader_epoch};
    endpoints.add(hint);
  }
  response_.node_endpoints = endpoints.list();
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ProduceRequest& request) {
  const std::string_view id = request.transactional_id.or_empty().view();
  const bool allowed = id.empty() || RequestAuthorizer(services, *context).transactional_id(AclOperation::write, id);
  ProduceOperation operation(services, std::move(context), request);
  if (request.acks < ProduceOperation::kAcksAll || request.acks > 1)
    return operation.fail_remaining(ErrorCode::invalid_required_acks);
  if (!allowed) return operation.fail_remaining(ErrorCode::transactional_id_authorization_failed);
  ProduceQueue::of(services).begin(std::move(operation));
}

}  // namespace ottla::api::produce

std::unique_ptr<ottla::AppendQueue> ottla::AppendQueue::make(Services& services) {
  return std::make_unique<api::produce::ProduceQueue>(services);
}
