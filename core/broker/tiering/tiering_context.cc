#include "core/broker/tiering/tiering_context.h"

#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/job_queue.h"
#include "core/broker/runtime/purgatory.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/limits/tiering.h"
#include "core/metadata/remote_logs.h"

namespace ottla {

class TieringContext::DelayedCommit final : public DelayedOperation {
 public:
  DelayedCommit(TieringContext& context, Commit commit) : context_(context), commit_(std::move(commit)) {}

  bool wake(Wake, LogNumber) override { return end(ErrorCode::request_timed_out); }
  bool on_response(const ControllerResponse& response) override { return end(response.error); }

 private:
  bool end(ErrorCode error) {
    context_.on_commit_ended(std::move(commit_), error);
    return true;
  }

  TieringContext& context_;
  Commit commit_;
};

TieringContext::TieringContext(BrokerRuntime& runtime, PartitionModule& partitions)
    : broker(runtime),
      replicas(partitions.replicas),
      cold_reads(partitions.cold_reads),
      reader(partitions.remote_reader),
      bucket(runtime.options.bucket),
      layout(runtime.options.remote_layout) {}

Replica* TieringContext::find_leader(LogNumber log, LeaderEpoch epoch) const {
  Replica* replica = replicas.find(log);
  const bool leads = replica != nullptr && replica->is_leader() && replica->leader_epoch() == epoch;
  return leads && replica->is_tiered() && replica->ready() && replica->is_high_watermark_current() ? replica : nullptr;
}

void TieringContext::note_failure(TaskFailures& failures, std::string_view subject, std::string text) {
  ++failures.count;
  failures.retry_at = broker.now + failures.backoff.next(milliseconds(settings::kRemoteBackoffMs),
                                                         milliseconds(settings::kRemoteBackoffMaxMs));
  failures.last = std::move(text);
  // The conditions report a failure that lasts.
  if (failures.count == 1 && warnings_.try_acquire(broker.now))
    broker.sink->warn("tiered storage has failed, and will try again",
                      {{"partition", subject}, {"error", failures.last}});
}

// --- Jobs

void TieringContext::start(std::unique_ptr<Job> job, Running running) {
  upload_size_ += running.memory_size;
  if (running.memory_size > 0) reader.set_upload_size(upload_size_);
  jobs_.emplace(broker.jobs->start(std::move(job)), std::move(running));
}

bool TieringContext::completed(JobId id, Job& job) {
  const auto ended = jobs_.extract(id);
  if (ended.empty()) return false;
  const Running& running = ended.mapped();
  if (job.uses_bucket()) traffic.add(static_cast<const remote::BucketJob&>(job).traffic());
  upload_size_ -= running.memory_size;
  if (!*running.has_ended) running.done(job);
  if (running.memory_size > 0) reader.set_upload_size(upload_size_);
  return true;
}

// Uploads take at most half of the memory, and the cache has the rest.
bool TieringContext::may_upload_object() const {
  const size_t size = upload_size_ + static_cast<size_t>(layout.object_size);
  return (upload_size_ == 0 || size <= broker.memory.of(MemoryPart::remote_storage) / 2) &&
         upload_rate_.paid_until() <= broker.now;
}

void TieringContext::charge_upload(size_t size) {
  const auto rate = static_cast<double>(broker.settings->get(settings::kRemoteCopyRate));
  upload_rate_.take(TokenBucket::cost(static_cast<double>(size), rate), Duration::from_s(1), broker.now);
}

bool TieringContext::take_upload_wakeup() {
  return has_waiting_uploads && may_upload_object() && std::exchange(has_waiting_uploads, false);
}

Instant TieringContext::next_upload_wakeup() const {
  if (!has_waiting_uploads) return Instant::never();
  if (may_upload_object()) return broker.now;
  return upload_rate_.paid_until() > broker.now ? upload_rate_.paid_until() : Instant::never();
}

// --- Commits

void TieringContext::commit(const TaskLifetime& owner, RemoteLogChange change, std::function<void(ErrorCode)> done) {
  unsent_.push_back({owner.flag(), std::move(change), std::move(done)});
}

Instant TieringContext::next_commit() const {
  return unsent_.empty() || sent_count_ == limits::kRemoteCommitsMax ? Instant::never() : unsent_.front().send_at;
}

bool TieringContext::send_commits() {
  constexpr Duration kTimeout = Duration::from_s(10);
  bool has_sent = false;
  while (next_commit() <= broker.now) {
    Commit commit = std::move(unsent_.front());
    unsent_.pop_front();
    if (*commit.has_ended) continue;
    ForwardedRequest request;
    request.api_key = kRemoteLogChangeKey;
    request.body = encode_remote_log_change(commit.change);
    request.is_internal = true;
    request.timeout_ms = kTimeout.ms();
    ++sent_count_;
    has_sent = true;
    broker.purgatory->send_to_controller(
        {.what = std::move(request)}, std::make_unique<DelayedCommit>(*this, std::move(commit)), broker.now + kTimeout);
  }
  return has_sent;
}

// After any other error the change may or may not be committed. The controller recognizes a repeated one.
void TieringContext::on_commit_ended(Commit commit, ErrorCode error) {
  constexpr Duration kRetryDelay = Duration::from_ms(100);
  constexpr ErrorCode kDecisions[] = {ErrorCode::none, ErrorCode::fenced_leader_epoch,
                                      ErrorCode::invalid_update_version, ErrorCode::unknown_topic_or_partition,
                                      ErrorCode::invalid_request};
  --sent_count_;
  if (*commit.has_ended) return;
  if (std::ranges::contains(kDecisions, error)) return commit.done(error);
  commit.send_at = broker.now + kRetryDelay;
  unsent_.push_back(std::move(commit));
}

}  // namespace ottla
