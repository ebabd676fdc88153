#include "capi/src/client.h"

ottla_error* ottla_queue_open(size_t limit, ottla_queue** queue) noexcept {
  if (ottla_error* error = clear_output(queue, __func__, "the queue")) return error;
  if (limit == 0) return fail(ErrorCode::invalid_argument, std::string(__func__) + ": the limit must be at least 1");
  *queue = new ottla_queue(limit);
  return nullptr;
}

ottla_error* ottla_queue_fd(ottla_queue* queue, int32_t* fd) noexcept {
  if (ottla_error* error = clear_output(fd, __func__, "the descriptor")) return error;
  if (ottla_error* error = check(queue, __func__)) return error;
  const int number = queue->events->descriptor();
  if (number < 0) return fail(ErrorCode::out_of_resources, std::string(__func__) + ": out of file descriptors");
  *fd = number;
  return nullptr;
}

ottla_error* ottla_queue_poll(ottla_queue* queue, int64_t wait_ms, ottla_events** events) noexcept {
  if (ottla_error* error = clear_output(events, __func__, "the events")) return error;
  if (ottla_error* error = check(queue, __func__)) return error;
  auto taken = std::make_unique<ottla_events>();
  if (queue->events->take(taken->events, ottla::capi::deadline_after(wait_ms))) *events = taken.release();
  return nullptr;
}

ottla_error* ottla_queue_dropped_count(const ottla_queue* queue, size_t* count) noexcept {
  if (ottla_error* error = clear_output(count, __func__, "the count")) return error;
  if (ottla_error* error = check(queue, __func__)) return error;
  *count = *queue->dropped_count;
  return nullptr;
}

void ottla_queue_destroy(ottla_queue* queue) noexcept { ottla::capi::destroy(queue, __func__); }

size_t ottla_events_count(const ottla_events* events) noexcept {
  return events == nullptr ? 0 : events->events.tags.size();
}
const uint64_t* ottla_events_tags(const ottla_events* events) noexcept {
  return events == nullptr ? nullptr : events->events.tags.data();
}
const int32_t* ottla_events_codes(const ottla_events* events) noexcept {
  return events == nullptr ? nullptr : events->events.codes.data();
}
const int32_t* ottla_events_partitions(const ottla_events* events) noexcept {
  return events == nullptr ? nullptr : events->events.partitions.data();
}
const int64_t* ottla_events_offsets(const ottla_events* events) noexcept {
  return events == nullptr ? nullptr : events->events.offsets.data();
}
const char* ottla_events_text(const ottla_events* events, size_t index) noexcept {
  return events == nullptr ? "" : events->events.text(index);
}
bool ottla_events_may_be_stored(const ottla_events* events, size_t index) noexcept {
  return events != nullptr && events->events.may_be_stored(index);
}
void ottla_events_destroy(ottla_events* events) noexcept { ottla::capi::destroy(events, __func__); }
