// MirrorAppend, version 0: appends a copier's batches to a mirror topic, at the offsets that they have in the source
// topic. It needs CLUSTER_ACTION on the cluster and WRITE on the topic. A query needs only DESCRIBE on the topic.
//
// A job checks all batches first (partitions/mirror_check.h). Then each step appends a slice of one partition's batches.
// Anything may happen between two steps, so each step checks the topic's source and the log end again. A partition may
// fail after its first slices were appended, and the copier then continues from the log end.
//
// The response waits until the high watermark has reached the log end. After a new log start or an abort it also waits
// until the followers have confirmed that this broker leads, as for DeleteRecords. A log that is loading returns a
// retriable error.
#include "core/protocol/wire/messages/1000_mirror_append.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/partitions/mirror_check.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/metrics.h"
#include "core/foundation/model/limits/mirrors.h"
#include "core/foundation/model/limits/producers.h"
#include "core/foundation/model/limits/units.h"
#include "core/metadata/mirror_topics.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/control_records.h"

namespace ottla::api::mirror_append {
namespace {

using Request = wire::MirrorAppendRequest;
using Response = wire::MirrorAppendResponse;

Instant deadline_of(const RequestContext& context, const Request& request) {
  return context.received() +
         std::clamp(Duration::from_ms(request.timeout_ms), kConfirmationWait, Duration::from_s(60));
}

// Returns the first of the validated `batches`, as many as one step may append. The result ends at a large gap in the
// offsets, because the log may have to start two segments for such a gap.
BytesView first_slice(BytesView batches, Offset log_end, TopicMetrics& counts) {
  constexpr size_t kSliceSize = 256 * limits::kKiB;
  size_t size = 0;
  for (Offset end = log_end; size < std::min(batches.size(), kSliceSize) && end - log_end < INT32_MAX;) {
    const BatchView batch = BatchView::first_of(batches.from(size)).value();
    size += batch.size();
    end = batch.next_offset();
    counts.records_in += static_cast<uint64_t>(batch.record_count());
  }
  counts.bytes_in += size;
  return batches.first(size);
}

class MirrorOperation {
 public:
  // `checked` has one result per partition with records. It is empty if the request is a query or is not authorized.
  MirrorOperation(Services& services, RequestContextPtr context, const Request& request,
                  std::vector<MirrorCheckJob::Run> checked)
      : services_(services), context_(std::move(context)), request_(request), checked_(std::move(checked)) {}

  [[nodiscard]] bool done() const { return topic_ == request_.topics.size(); }

  int64_t step() {
    const Request::Topic& topic = request_.topics[topic_];
    const bool is_first = partition_ == 0 && appended_size_ == 0;
    const RequestAuthorizer logging(services_, *context_);
    const RequestAuthorizer auth = is_first ? logging : logging.quiet();
    const bool may_copy =
        request_.is_query || (topic_ == 0 ? auth : auth.quiet()).cluster(AclOperation::cluster_action);
    const AclOperation operation = request_.is_query ? AclOperation::describe : AclOperation::write;
    const TopicLookup found = auth.find_topic(operation, topic.name.view());
    if (is_first) {
      results_ = context_->arena().array<Response::Partition>(topic.partitions.size());
      const auto source = found.image == nullptr ? "" : mirror_source_of(*services_.image, topic.name);
      topics_[topic_] = {topic.name, context_->arena().copy(source), results_};
    }
    work_ = 2;
    if (partition_ < topic.partitions.size()) {
      Response::Partition& result = results_[partition_];
      result.index = topic.partitions[partition_].index;
      const ErrorCode error = !may_copy        ? ErrorCode::cluster_authorization_failed
                              : !found.allowed ? ErrorCode::topic_authorization_failed
                                               : serve(found.image, topic, topic.partitions[partition_], result);
      const size_t size = topic.partitions[partition_].records.view().size();
      if (error == ErrorCode::none && !request_.is_query && appended_size_ < size) return work_;
      result.error_code = static_cast<int16_t>(error);
      next_run_ += size > 0 ? 1 : 0;
      appended_size_ = 0;
      ++partition_;
    }
    if (partition_ == topic.partitions.size()) ++topic_, partition_ = 0;
    return work_;
  }

  void finish(bool is_stopping) {
    Response response;
    response.topics = topics_;
    const Duration timeout = std::max(deadline_of(*context_, request_) - services_.now, Duration());
    auto respond = [response, waiting = std::move(waiting_),
                    context = std::move(context_)](std::span<const LeadershipStatus> outcomes) {
      for (size_t i = 0; i < outcomes.size(); ++i) {
        if (outcomes[i] == LeadershipStatus::confirmed) continue;
        waiting[i]->error_code = static_cast<int16_t>(
            outcomes[i] == LeadershipStatus::lost ? ErrorCode::not_leader_or_follower : ErrorCode::request_timed_out);
      }
      context->respond(response);
    };
    if (is_stopping) return respond(std::vector(probes_.size(), LeadershipStatus::lost));
    services_.partitions->confirmations.respond_when_confirmed(std::move(probes_), timeout, false, std::move(respond));
  }

 private:
  ErrorCode serve(const TopicImage* topic, const Request::Topic& named, const Request::Partition& partition,
                  Response::Partition& result) {
    const PartitionIndex index(partition.index);
    const PartitionAccess access = services_.partitions->lookup.access_leader(topic, index);
    if (access.error != ErrorCode::none) return access.error;
    Replica& replica = *access.replica;
    if (!replica.ready()) return ErrorCode::leader_not_available;
    ErrorCode error = ErrorCode::none;
    if (!request_.is_query) {
      error = change(replica, named, partition, result);
    } else if (const MirrorReports::Report* report = services_.partitions->mirror_reports.find(topic->id, index)) {
      result.report_age_ms = (services_.now - report->received).ms();
      result.source_end = report->source_end.value();
      result.problem = context_->arena().copy(report->problem);
    }
    result.log_start = (request_.is_query ? replica.log_start() : replica.wanted_log_start()).value();
    result.last_stable_offset = replica.last_stable_offset().value();
    result.high_watermark = replica.high_watermark().value();
    result.log_end = replica.log_end().value();
    return error;
  }

  ErrorCode change(Replica& replica, const Request::Topic& topic, const Request::Partition& partition,
                   Response::Partition& result) {
    const auto refuse = [&](ErrorCode error, std::string_view why) {
      result.error_message = context_->arena().copy(why);
      return error;
    };
    if (topic.mirror_source.empty() || is_fenced_copier(*services_.image, topic.name, topic.mirror_source))
      return refuse(kMirrorRefusal, kFencedCopierMessage);
    if (replica.is_read_only()) return refuse(ErrorCode::policy_violation, "The topic is attached read-only.");
    MirrorReports::Report& report =
        services_.partitions->mirror_reports.of(replica.topic_id(), PartitionIndex(partition.index));
    report.received = services_.now;
    report.problem = partition.problem.view().substr(0, limits::kMirrorProblemSizeMax);
    if (partition.source_end >= 0) report.source_end = Offset(partition.source_end);

    if (appended_size_ == 0) expected_end_ = Offset(partition.expected_end);
    if (replica.log_end() != expected_end_) return ErrorCode::offset_out_of_range;
    if (partition.skip_to > limits::kMirroredOffsetMax)
      return refuse(ErrorCode::invalid_request, "skipTo is above 2^62.");
    const BytesView batches = partition.records.view();
    if (!batches.empty()) {
      // No job has validated the batches if the client was granted its permission only after the request arrived.
      if (checked_.empty()) return ErrorCode::cluster_authorization_failed;
      if (const auto& run = checked_[next_run_]; run.error != ErrorCode::none) return refuse(run.error, run.message);
    }
    const bool appends = !batches.empty() || Offset(partition.skip_to) > expected_end_ || partition.aborts_transactions;
    // With too few in-sync replicas the high watermark does not advance, and waiting for it would hold up the request's
    // other partitions.
    if (!replica.has_min_isr() && (appends || replica.high_watermark() < replica.log_end()))
      return ErrorCode::not_enough_replicas;
    if (appends) {
      if (const std::string full = services_.partitions->replicas.full_disk_of(replica); !full.empty())
        return refuse(ErrorCode::kafka_storage_error, full);
    }
    LogResult<> done = batches.empty() ? LogResult<>() : append_slice(replica, batches);
    if (done.ok() && appended_size_ == batches.size()) done = complete(replica, partition, result);
    return done.ok() ? ErrorCode::none : refuse(error_code(done.error()), text(done.error().code()));
  }

  LogResult<> append_slice(Replica& replica, BytesView batches) {
    // The log stays within its limit on producers by forgetting idle ones, but it cannot forget those with open
    // transactions.
    if (replica.log().producers().count() > limits::kProducersMax) return Failure(LogError::too_many_producers);
    const BytesView slice =
        first_slice(batches.from(appended_size_), expected_end_, services_.metrics->topic(replica.partition().topic));
    appended_size_ += slice.size();
    return append(replica, slice);
  }

  LogResult<> append(Replica& replica, BytesView batches) {
    constexpr int64_t kCostOfSegment = 50;
    const size_t segment_count = replica.log().segments.count();
    const LogResult<> appended = replica.append_mirrored(batches, services_.wall);
    expected_end_ = replica.log_end();
    work_ += 5 + std::ssize(batches) / 1024 + (replica.log().segments.count() > segment_count ? kCostOfSegment : 0);
    return appended;
  }

  // Completes a partition after its last batch is appended. The request may also skip offsets, abort transactions and
  // raise the log start offset.
  LogResult<> complete(Replica& replica, const Request::Partition& partition, Response::Partition& result) {
    if (const Offset end(partition.skip_to); end > replica.log_end())
      OTTLA_TRY_DONE(append(replica, make_empty_batch(end)));
    if (partition.aborts_transactions) OTTLA_TRY_DONE(abort_transactions(replica));
    Offset log_start = replica.log_start();
    if (partition.log_start >= 0) {
      OTTLA_TRY(log_start, replica.delete_records(std::min(Offset(partition.log_start), replica.high_watermark())));
    }
    const bool needs_confirmation = partition.log_start >= 0 || partition.aborts_transactions;
    LeadershipProbe probe{.log = replica.number(),
                          .epoch = replica.leader_epoch(),
                          .number = needs_confirmation ? replica.request_leadership_check() : 0,
                          .log_start = needs_confirmation ? log_start : Offset(),
                          .committed_end = replica.log_end(),
                          .awaits_log_start = replica.log_start() < log_start};
    if (probe.is_confirmed(replica)) return {};
    probes_.push_back(probe);
    waiting_.push_back(&result);
    return {};
  }

  LogResult<> abort_transactions(Replica& replica) {
    const ProducerState& state = replica.log().producers();
    if (!state.first_unstable_offset(replica.log_end())) return {};
    work_ += static_cast<int64_t>(state.count() / 16);
    BatchBuilder builder;
    BytesBuffer markers;
    size_t count = 0;
    for (const ProducerView& producer : state.producers()) {
      if (!producer.transaction_first_offset || count == limits::kMirrorAbortsMax) continue;
      append_transaction_end({.marker = {.coordinator_epoch = std::max(producer.coordinator_epoch, 0)},
                              .producer_id = producer.producer_id,
                              .producer_epoch = producer.epoch,
                              .timestamp = services_.wall,
                              .offset = replica.log_end() + static_cast<int64_t>(count++)},
                             builder, markers);
    }
    return append(replica, markers.view());
  }

  Services& services_;
  RequestContextPtr context_;
  const Request& request_;
  std::vector<MirrorCheckJob::Run> checked_;
  std::span<Response::Topic> topics_ = context_->arena().array<Response::Topic>(request_.topics.size());
  std::span<Response::Partition> results_;
  size_t topic_ = 0;
  size_t partition_ = 0;
  size_t next_run_ = 0;
  // This many bytes of the current partition's batches have been appended.
  size_t appended_size_ = 0;
  // The log must still end at this offset when the next step appends more batches.
  Offset expected_end_;
  // This is the work of the current step, in units of TurnBudget.
  int64_t work_ = 0;
  std::vector<LeadershipProbe> probes_;
  // Each of these partitions waits until the followers have confirmed the entry of probes_ at the same index.
  std::vector<Response::Partition*> waiting_;
};

class DelayedMirrorCheck final : public DelayedOperation {
 public:
  DelayedMirrorCheck(Services& services, RequestContextPtr context, const Request& request, JobQueue::Handle job,
                     size_t run_count)
      : services_(services),
        context_(std::move(context)),
        request_(request),
        job_(std::move(job)),
        run_count_(run_count) {}

  bool job_ended(const Job& job) override { return go_on(finished<MirrorCheckJob>(job).runs()); }

  bool wake(Wake why, LogNumber) override {
    const ErrorCode error = why == Wake::stopping ? ErrorCode::not_leader_or_follower : ErrorCode::request_timed_out;
    return go_on(std::vector(run_count_, MirrorCheckJob::Run{.unchecked = {}, .end = {}, .error = error}),
                 why == Wake::stopping);
  }

  [[nodiscard]] bool abandoned() const override { return !context_->open(); }

 private:
  bool go_on(std::vector<MirrorCheckJob::Run> runs, bool is_stopping = false) {
    MirrorOperation operation(services_, std::move(context_), request_, std::move(runs));
    if (!is_stopping) {
      DelayedSteps<MirrorOperation>::run(services_, std::move(operation));
      return true;
    }
    return DelayedSteps(services_, std::move(operation)).wake(Wake::stopping, LogNumber(0));
  }

  Services& services_;
  RequestContextPtr context_;
  const Request& request_;
  JobQueue::Handle job_;
  size_t run_count_;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::MirrorAppendRequest& request) {
  std::vector<MirrorCheckJob::Run> runs;
  if (!request.is_query && RequestAuthorizer(services, *context).quiet().cluster(AclOperation::cluster_action)) {
    for (const Request::Topic& topic : request.topics) {
      for (const Request::Partition& partition : topic.partitions) {
        const BytesView batches = partition.records.view();
        if (!batches.empty()) runs.push_back({context->frame().slice_of(batches), Offset(partition.expected_end)});
      }
    }
  }
  if (runs.empty()) return DelayedSteps<MirrorOperation>::run(services, {services, std::move(context), request, {}});
  const size_t count = runs.size();
  JobQueue::Handle job = services.jobs->start_for(
      context->account_name(),
      std::make_unique<MirrorCheckJob>(std::move(runs), uncompressed_size_max(services.memory)));
  const JobId id = job.id();
  const Instant deadline = deadline_of(*context, request);
  services.purgatory->await_job(
      id, std::make_unique<DelayedMirrorCheck>(services, std::move(context), request, std::move(job), count), deadline);
}

}  // namespace ottla::api::mirror_append
