#include <string>
#include <utility>

#include "capi/src/batch.h"
#include "capi/src/client.h"
#include "capi/src/consumer.h"

using ottla::GroupReader;
using ottla::Offset;
using ottla::PartitionIndex;
using ottla::SharedClient;
using ottla::capi::check_consumer;
using ottla::capi::start_consumer_operation;
using ottla::capi::wait_duration;

ottla_error* ottla::capi::check_subscription(const ottla_client* client, const char* group, size_t topic_count,
                                             const char* const* topics, const char* function) {
  if (ottla_error* error = check(client, function)) return error;
  if (group == nullptr) return null_argument_error(function, "the group");
  if (*group == '\0') return fail(ErrorCode::invalid_argument, std::string(function) + ": the group has no name");
  if (topics == nullptr || topic_count == 0) return null_argument_error(function, "the list of topics");
  for (size_t at = 0; at < topic_count; ++at) {
    if (topics[at] == nullptr) return null_argument_error(function, "the name of a topic");
  }
  return nullptr;
}

ottla_error* ottla_consumer_open(ottla_client* client, const char* group, size_t topic_count, const char* const* topics,
                                 bool follow, ottla_consumer** consumer) noexcept {
  if (ottla_error* error = clear_output(consumer, __func__, "the consumer")) return error;
  if (ottla_error* error = ottla::capi::check_subscription(client, group, topic_count, topics, __func__)) return error;
  GroupReader::Options options{.group = group, .topics = {topics, topics + topic_count}, .is_unbounded = follow};
  // Fetches that wait for records must not block the program's other requests.
  auto dedicated_client = SharedClient::start(client->settings.client());
  if (!dedicated_client.ok()) return fail(dedicated_client.error());
  options.log = client->log;
  options.takeover_id = client->takeover_ids.add_consumer(options.group, options.topics);
  *consumer = new ottla_consumer(std::move(dedicated_client).value(), client->settings, std::move(options));
  return nullptr;
}

ottla_error* ottla_consumer_poll(ottla_consumer* consumer, size_t record_count_max, int64_t wait_ms,
                                 ottla_batch** batch, bool* at_end) noexcept {
  if (batch == nullptr || at_end == nullptr) return null_argument_error(__func__, "the output pointer for a result");
  *batch = nullptr;
  *at_end = false;
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  if (record_count_max == 0)
    return fail(ErrorCode::invalid_argument, std::string(__func__) + ": record_count_max must be at least 1");
  ottla::RecordSlice records;
  const auto outcome = await_records(consumer->reader, wait_duration(wait_ms),
                                     [&] { return consumer->reader.poll(record_count_max, records); });
  return ottla::capi::report_poll(outcome, std::move(records), batch, at_end);
}

ottla_error* ottla_consumer_is_assignment_valid(ottla_consumer* consumer, bool* is_valid) noexcept {
  if (ottla_error* error = clear_output(is_valid, __func__, "the result")) return error;
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  *is_valid = consumer->reader.is_assignment_valid();
  return nullptr;
}

ottla_error* ottla_consumer_store_offset(ottla_consumer* consumer, const char* topic, int32_t partition,
                                         int64_t next_offset) noexcept {
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  consumer->reader.store_offset({topic, PartitionIndex(partition)}, Offset(next_offset));
  return nullptr;
}

ottla_error* ottla_consumer_ack(ottla_consumer* consumer, const char* topic, int32_t partition,
                                int64_t offset) noexcept {
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  consumer->reader.ack({topic, PartitionIndex(partition)}, Offset(offset));
  return nullptr;
}

ottla_error* ottla_consumer_advance(ottla_consumer* consumer) noexcept {
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  consumer->has_advanced.store(true, std::memory_order_relaxed);
  consumer->reader.advance();
  return nullptr;
}

ottla_error* ottla_consumer_has_processed(ottla_consumer* consumer, bool* has_any) noexcept {
  if (ottla_error* error = clear_output(has_any, __func__, "the result")) return error;
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  *has_any = consumer->reader.has_processed();
  return nullptr;
}

ottla_error* ottla_consumer_ack_processed(ottla_consumer* consumer) noexcept {
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  // A loop that advances before it polls has only current records here at first, and has forgotten nothing.
  const bool lacks_advance =
      !consumer->has_advanced.exchange(false) && !consumer->reader.has_processed() && consumer->reader.has_current();
  consumer->reader.ack_processed();
  if (!lacks_advance) return nullptr;
  return fail(ErrorCode::invalid_state,
              std::string(__func__) +
                  ": nothing was acknowledged, because the polled records are not marked as processed; call "
                  "ottla_consumer_advance first, once you have processed them");
}

ottla_error* ottla_consumer_rewind(ottla_consumer* consumer, bool processed_too) noexcept {
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  consumer->reader.rewind(processed_too);
  return nullptr;
}

ottla_error* ottla_consumer_mark_committed(ottla_consumer* consumer) noexcept {
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  consumer->reader.mark_committed();
  return nullptr;
}

ottla_error* ottla_consumer_commit_acked(ottla_consumer* consumer, int64_t wait_ms) noexcept {
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  return error_or_null(ottla::await_event(ottla::capi::deadline_after(wait_ms), [&](ottla::Waiter waiter) {
    consumer->reader.commit(wait_duration(wait_ms), std::move(waiter));
  }));
}

ottla_error* ottla_consumer_close(ottla_consumer* consumer) noexcept {
  if (ottla_error* error = check(consumer, __func__)) return error;
  if (consumer->closed.exchange(true)) return nullptr;
  return error_or_null(await_close(consumer->reader, ottla_consumer::kCloseTimeout));
}

ottla_error* ottla_consumer_notify_readable(ottla_consumer* consumer, ottla_queue* queue, uint64_t tag) noexcept {
  return start_consumer_operation(consumer, queue, tag, __func__,
                                  [&](auto waiter) { consumer->reader.notify_readable(std::move(waiter)); });
}

ottla_error* ottla_consumer_commit_acked_async(ottla_consumer* consumer, int64_t timeout_ms, ottla_queue* queue,
                                               uint64_t tag) noexcept {
  return start_consumer_operation(consumer, queue, tag, __func__, [&](auto waiter) {
    consumer->reader.commit(wait_duration(timeout_ms), std::move(waiter));
  });
}

ottla_error* ottla_consumer_close_async(ottla_consumer* consumer, ottla_queue* queue, uint64_t tag) noexcept {
  return start_consumer_operation(consumer, queue, tag, __func__, [&](auto waiter) {
    consumer->closed = true;
    consumer->reader.close(ottla_consumer::kCloseTimeout, std::move(waiter));
  });
}

void ottla_consumer_destroy(ottla_consumer* consumer) noexcept { ottla::capi::destroy(consumer, __func__); }
