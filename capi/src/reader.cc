#include <memory>
#include <optional>
#include <utility>

#include "capi/src/batch.h"
#include "capi/src/client.h"
#include "capi/src/reader.h"

using ottla::Offset;
using ottla::PartitionIndex;
using ottla::SharedClient;
using ottla::capi::start_operation;

ottla_error* ottla_reader_open(ottla_client* client, bool follow, ottla_reader** reader) noexcept {
  if (ottla_error* error = clear_output(reader, __func__, "the reader")) return error;
  if (ottla_error* error = check(client, __func__)) return error;
  std::shared_ptr<SharedClient> shared = client->shared;
  // A broker responds to the requests of a connection in order, and this reader's fetches wait for new records.
  if (follow) {
    auto started = SharedClient::start(client->settings.client());
    if (!started.ok()) return fail(started.error());
    shared = std::move(started).value();
  }
  *reader = new ottla_reader(std::move(shared), client->settings, follow);
  return nullptr;
}

ottla_error* ottla_reader_add(ottla_reader* reader, const char* topic, int32_t partition, int64_t start,
                              int64_t end) noexcept {
  if (ottla_error* error = check(reader, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  const std::string function = __func__;
  if (partition < 0 || start < 0) {
    return fail(ErrorCode::invalid_argument, function + ": partition and start must not be negative");
  }
  if (end < 0 && !reader->follow) {
    return fail(ErrorCode::invalid_argument, function + ": this range has no end; open the reader with follow=true");
  }
  reader->reader.add({topic, PartitionIndex(partition)}, Offset(start),
                     end < 0 ? std::nullopt : std::optional(Offset(end)));
  return nullptr;
}

ottla_error* ottla_reader_poll(ottla_reader* reader, int64_t wait_ms, ottla_batch** batch, bool* at_end) noexcept {
  if (batch == nullptr || at_end == nullptr) return null_argument_error(__func__, "the output pointer for a result");
  *batch = nullptr;
  *at_end = false;
  if (ottla_error* error = check(reader, __func__)) return error;
  ottla::RecordColumns records;
  const auto outcome =
      await_records(reader->reader, ottla::capi::wait_duration(wait_ms), [&] { return reader->reader.poll(records); });
  return ottla::capi::report_poll(outcome, ottla::RecordSlice::of(std::move(records)), batch, at_end);
}

ottla_error* ottla_reader_notify_readable(ottla_reader* reader, ottla_queue* queue, uint64_t tag) noexcept {
  if (ottla_error* error = check(reader, __func__)) return error;
  return start_operation(queue, tag, __func__, [&](auto waiter) { reader->reader.notify_readable(std::move(waiter)); });
}

void ottla_reader_destroy(ottla_reader* reader) noexcept { ottla::capi::destroy(reader, __func__); }
