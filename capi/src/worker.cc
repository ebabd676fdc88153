#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "capi/src/batch.h"
#include "capi/src/consumer.h"
#include "cluster/clients/records/job_reader.h"

using ottla::Duration;
using ottla::JobReader;
using ottla::Offset;
using ottla::PartitionIndex;
using ottla::capi::start_operation;
using JobOutcome = ottla::ShareConsumer::Outcome;

static_assert(JobOutcome{OTTLA_JOB_DONE} == JobOutcome::accept && JobOutcome{OTTLA_JOB_RETRY} == JobOutcome::release &&
              JobOutcome{OTTLA_JOB_REJECT} == JobOutcome::reject &&
              JobOutcome{OTTLA_JOB_UNSTARTED} == JobOutcome::unstarted);

struct ottla_worker : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_worker";

  ottla_worker(std::shared_ptr<ottla::SharedClient> client, const ottla::ClientSettings& settings,
               JobReader::Options options)
      : reader(std::move(client), settings, std::move(options)) {}
  ~ottla_worker() {
    if (!closed) (void)await_close(reader, ottla_consumer::kImplicitCloseTimeout);
  }

  JobReader reader;
  std::atomic<bool> closed = false;
};

namespace {

ottla_error* check_worker(const ottla_worker* worker, const char* function) {
  if (ottla_error* error = check(worker, function)) return error;
  return worker->closed ? fail(ErrorCode::closed, std::string(function) + ": the worker was closed") : nullptr;
}

ottla_error* finish_with_reason(ottla_worker* worker, const char* topic, int32_t partition, int64_t offset,
                                JobOutcome outcome, const char* reason, const char* function) {
  if (ottla_error* error = check_worker(worker, function)) return error;
  if (topic == nullptr) return null_argument_error(function, "the topic");
  if (reason == nullptr) return null_argument_error(function, "the reason");
  worker->reader.finish({topic, PartitionIndex(partition)}, Offset(offset), outcome, reason);
  return nullptr;
}

}  // namespace

ottla_error* ottla_worker_open(ottla_client* client, const char* group, size_t topic_count, const char* const* topics,
                               bool follow, ottla_worker** worker) noexcept {
  if (ottla_error* error = clear_output(worker, __func__, "the worker")) return error;
  if (ottla_error* error = ottla::capi::check_subscription(client, group, topic_count, topics, __func__)) return error;
  // The worker decodes its jobs under the lock of its client, which must not delay the program's producers.
  auto dedicated_client = ottla::SharedClient::start(client->settings.client());
  if (!dedicated_client.ok()) return fail(dedicated_client.error());
  const auto warn = [log = client->log](const std::string& text) { log->warn(text, {}); };
  *worker = new ottla_worker(std::move(dedicated_client).value(), client->settings,
                             {group, {topics, topics + topic_count}, follow, warn});
  return nullptr;
}

ottla_error* ottla_worker_take(ottla_worker* worker, size_t held_count_max, int64_t wait_ms, ottla_batch** batch,
                               bool* at_end) noexcept {
  if (batch == nullptr || at_end == nullptr) return null_argument_error(__func__, "the output pointer for a result");
  *batch = nullptr;
  *at_end = false;
  if (ottla_error* error = check_worker(worker, __func__)) return error;
  const auto held_max = static_cast<int32_t>(std::min<size_t>(held_count_max, INT32_MAX));
  const Duration wait = held_max == 0 ? Duration() : ottla::capi::wait_duration(wait_ms);
  ottla::RecordColumns jobs;
  const auto outcome = await_records(worker->reader, wait, [&] { return worker->reader.take(held_max, jobs); });
  return ottla::capi::report_poll(outcome, ottla::RecordSlice::of(std::move(jobs)), batch, at_end);
}

ottla_error* ottla_worker_finish(ottla_worker* worker, const char* topic, int32_t partition, int64_t offset,
                                 int32_t outcome) noexcept {
  if (ottla_error* error = check_worker(worker, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  if ((outcome < OTTLA_JOB_DONE || outcome > OTTLA_JOB_REJECT) && outcome != OTTLA_JOB_UNSTARTED) {
    return fail(ErrorCode::invalid_argument, std::string(__func__) + ": expects OTTLA_JOB_DONE, OTTLA_JOB_RETRY, " +
                                                 "OTTLA_JOB_REJECT or OTTLA_JOB_UNSTARTED, not " +
                                                 std::to_string(outcome));
  }
  worker->reader.finish({topic, PartitionIndex(partition)}, Offset(offset), static_cast<JobOutcome>(outcome));
  return nullptr;
}

ottla_error* ottla_worker_reject(ottla_worker* worker, const char* topic, int32_t partition, int64_t offset,
                                 const char* reason) noexcept {
  return finish_with_reason(worker, topic, partition, offset, JobOutcome::reject, reason, __func__);
}

ottla_error* ottla_worker_retry(ottla_worker* worker, const char* topic, int32_t partition, int64_t offset,
                                const char* reason) noexcept {
  return finish_with_reason(worker, topic, partition, offset, JobOutcome::release, reason, __func__);
}

ottla_error* ottla_worker_holds(ottla_worker* worker, const char* topic, int32_t partition, int64_t offset,
                                bool* holds) noexcept {
  if (ottla_error* error = clear_output(holds, __func__, "the result")) return error;
  if (ottla_error* error = check_worker(worker, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  *holds = worker->reader.holds({topic, PartitionIndex(partition)}, Offset(offset));
  return nullptr;
}

ottla_error* ottla_worker_commit(ottla_worker* worker, int64_t wait_ms) noexcept {
  if (ottla_error* error = check_worker(worker, __func__)) return error;
  return error_or_null(ottla::await_event(ottla::capi::deadline_after(wait_ms),
                                          [&](ottla::Waiter waiter) { worker->reader.commit(std::move(waiter)); }));
}

ottla_error* ottla_worker_close(ottla_worker* worker) noexcept {
  if (ottla_error* error = check(worker, __func__)) return error;
  if (!worker->closed.exchange(true)) (void)await_close(worker->reader, ottla_consumer::kCloseTimeout);
  return nullptr;
}

ottla_error* ottla_worker_notify_readable(ottla_worker* worker, ottla_queue* queue, uint64_t tag) noexcept {
  if (ottla_error* error = check_worker(worker, __func__)) return error;
  return start_operation(queue, tag, __func__, [&](auto waiter) { worker->reader.notify_readable(std::move(waiter)); });
}

ottla_error* ottla_worker_commit_async(ottla_worker* worker, ottla_queue* queue, uint64_t tag) noexcept {
  if (ottla_error* error = check_worker(worker, __func__)) return error;
  return start_operation(queue, tag, __func__, [&](auto waiter) { worker->reader.commit(std::move(waiter)); });
}

ottla_error* ottla_worker_close_async(ottla_worker* worker, ottla_queue* queue, uint64_t tag) noexcept {
  if (ottla_error* error = check_worker(worker, __func__)) return error;
  return start_operation(queue, tag, __func__, [&](auto waiter) {
    worker->closed = true;
    worker->reader.close(ottla_consumer::kCloseTimeout, std::move(waiter));
  });
}

void ottla_worker_destroy(ottla_worker* worker) noexcept { ottla::capi::destroy(worker, __func__); }
