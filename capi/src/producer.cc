#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "capi/src/client.h"
#include "capi/src/consumer.h"
#include "capi/src/json_rows.h"
#include "capi/src/record_rows.h"
#include "capi/src/registry.h"
#include "cluster/clients/records/record_writer.h"

using ottla::BytesView;
using ottla::HeaderView;
using ottla::PartitionIndex;
using ottla::RecordToAppend;
using ottla::Timestamp;

struct ottla_producer : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_producer";

  ottla_producer(const ottla_client& client, const ottla_queue& queue, std::string transactional_id = {})
      : writer(client.shared, client.settings, queue.events, std::move(transactional_id)) {}

  ottla::RecordWriter writer;
  // Only a transactional producer holds an id.
  ottla::TakeoverIds::Held held_id;
};

namespace {

std::optional<BytesView> bytes_of(const void* data, size_t size) {
  if (data == nullptr) return std::nullopt;
  return BytesView(static_cast<const uint8_t*>(data), size);
}

std::optional<PartitionIndex> explicit_partition(int32_t partition) {
  return partition < 0 ? std::nullopt : std::optional(PartitionIndex(partition));
}

ottla_error* invalid_partition_error(const char* function, int32_t partition) {
  return fail(ErrorCode::invalid_argument, std::string(function) + ": the partition is " + std::to_string(partition) +
                                               "; expects a partition, or -1 to let the key choose");
}

ottla_error* await_transaction_end(ottla_producer* producer, bool commit, const char* function) {
  if (ottla_error* error = check(producer, function)) return error;
  // The writer has its own time limits.
  const auto ended = ottla::await_event(ottla::capi::deadline_after(-1), [&](ottla::Waiter waiter) {
    producer->writer.end_transaction(commit, std::move(waiter));
  });
  if (ended.ok()) return nullptr;
  const auto& [code, reason] = ended.error();
  return fail(code,
              std::string(function) + ": " + (reason.empty() ? std::string(error_info(code).description) : reason));
}

}  // namespace

ottla_error* ottla_producer_open(ottla_client* client, ottla_queue* queue, ottla_producer** producer) noexcept {
  if (ottla_error* error = clear_output(producer, __func__, "the producer")) return error;
  if (ottla_error* error = check(client, __func__)) return error;
  if (ottla_error* error = check(queue, __func__)) return error;
  *producer = new ottla_producer(*client, *queue);
  return nullptr;
}

ottla_error* ottla_producer_open_transactional(ottla_client* client, ottla_queue* queue, const char* transactional_id,
                                               uint64_t tag, ottla_producer** producer) noexcept {
  if (ottla_error* error = clear_output(producer, __func__, "the producer")) return error;
  if (ottla_error* error = check(client, __func__)) return error;
  if (ottla_error* error = check(queue, __func__)) return error;
  if (transactional_id == nullptr || *transactional_id == 0)
    return null_argument_error(__func__, "the transactional id");
  if (!client->settings.producer().idempotent) {
    return fail(ErrorCode::bad_setting, "transactions need acks=all and enable.idempotence=true");
  }
  auto opened = std::make_unique<ottla_producer>(*client, *queue, transactional_id);
  const auto started = opened->writer.notify_initialized(tag);
  if (!started.ok()) return fail(started.error());
  opened->held_id = client->takeover_ids.add_producer(transactional_id);
  *producer = opened.release();
  return nullptr;
}

ottla_error* ottla_producer_begin_transaction(ottla_producer* producer) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  return error_or_null(producer->writer.begin_transaction());
}

ottla_error* ottla_producer_send_offsets_to_transaction(ottla_producer* producer, ottla_consumer* consumer) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  if (ottla_error* error = ottla::capi::check_consumer(consumer, __func__)) return error;
  return error_or_null(producer->writer.add_offsets(consumer->reader));
}

ottla_error* ottla_producer_send_group_offset_to_transaction(ottla_producer* producer, const char* group,
                                                             const char* topic, int32_t partition,
                                                             int64_t next_offset) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  if (group == nullptr || *group == 0) return null_argument_error(__func__, "the group");
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  if (partition < 0 || next_offset < 0)
    return fail(ErrorCode::invalid_argument, std::string(__func__) + ": partition and offset must not be negative");
  return error_or_null(
      producer->writer.add_offset(group, {topic, PartitionIndex(partition)}, ottla::Offset(next_offset)));
}

ottla_error* ottla_producer_commit_transaction(ottla_producer* producer) noexcept {
  return await_transaction_end(producer, true, __func__);
}

ottla_error* ottla_producer_abort_transaction(ottla_producer* producer) noexcept {
  return await_transaction_end(producer, false, __func__);
}

ottla_error* ottla_producer_commit_transaction_async(ottla_producer* producer, uint64_t tag) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  return error_or_null(producer->writer.end_transaction(true, tag));
}

ottla_error* ottla_producer_abort_transaction_async(ottla_producer* producer, uint64_t tag) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  return error_or_null(producer->writer.end_transaction(false, tag));
}

ottla_error* ottla_producer_notify_writable(ottla_producer* producer, ottla_queue* queue, uint64_t tag) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  return ottla::capi::start_operation(queue, tag, __func__,
                                      [&](auto waiter) { producer->writer.notify_writable(std::move(waiter)); });
}

ottla_error* ottla_producer_send(ottla_producer* producer, const char* topic, int32_t partition, int64_t timestamp,
                                 const void* key, size_t key_size, const void* value, size_t value_size,
                                 int64_t wait_ms, uint64_t tag) noexcept {
  return ottla_producer_send_with_headers(producer, topic, partition, timestamp, key, key_size, value, value_size, 0,
                                          nullptr, nullptr, nullptr, wait_ms, tag);
}

ottla_error* ottla_producer_send_with_headers(ottla_producer* producer, const char* topic, int32_t partition,
                                              int64_t timestamp, const void* key, size_t key_size, const void* value,
                                              size_t value_size, size_t header_count, const char* const* header_names,
                                              const void* const* header_values, const size_t* header_sizes,
                                              int64_t wait_ms, uint64_t tag) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  if (header_count > 0 && (header_names == nullptr || header_values == nullptr || header_sizes == nullptr)) {
    return null_argument_error(__func__, "one of the headers' arrays");
  }
  if (partition < -1) return invalid_partition_error(__func__, partition);
  if (timestamp < -1) {
    return fail(ErrorCode::invalid_argument, std::string(__func__) + ": the timestamp is " + std::to_string(timestamp) +
                                                 "; expects milliseconds since 1970, or -1 for now");
  }
  std::vector<HeaderView> headers;
  for (size_t at = 0; at < header_count; ++at) {
    if (header_names[at] == nullptr) return null_argument_error(__func__, "the name of a header");
    headers.push_back({BytesView::of(header_names[at]), bytes_of(header_values[at], header_sizes[at])});
  }
  const RecordToAppend record{.timestamp = timestamp < 0 ? ottla::wall_now() : Timestamp::from_ms(timestamp),
                              .key = bytes_of(key, key_size),
                              .value = bytes_of(value, value_size),
                              .headers = headers};
  return error_or_null(
      producer->writer.send(topic, explicit_partition(partition), record, tag, ottla::capi::wait_duration(wait_ms)));
}

ottla_error* ottla_producer_send_many(ottla_producer* producer, const char* topic, int32_t partition, size_t count,
                                      const void* const* keys, const size_t* key_sizes, const void* const* values,
                                      const size_t* value_sizes, int64_t wait_ms, uint64_t first_tag,
                                      size_t* sent_count) noexcept {
  if (ottla_error* error = clear_output(sent_count, __func__, "the number of records")) return error;
  if (ottla_error* error = check(producer, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  if (count > 0 && (values == nullptr || value_sizes == nullptr))
    return null_argument_error(__func__, "the values or their sizes");
  if ((keys == nullptr) != (key_sizes == nullptr)) return null_argument_error(__func__, "the keys or their sizes");
  if (partition < -1) return invalid_partition_error(__func__, partition);
  const Timestamp now = ottla::wall_now();
  std::vector<RecordToAppend> records(count);
  for (size_t at = 0; at < count; ++at) {
    records[at].timestamp = now;
    if (keys != nullptr) records[at].key = bytes_of(keys[at], key_sizes[at]);
    records[at].value = bytes_of(values[at], value_sizes[at]);
  }
  return error_or_null(producer->writer.send(topic, explicit_partition(partition), records, first_tag,
                                             ottla::capi::wait_duration(wait_ms), *sent_count));
}

struct ottla_table : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_table";

  explicit ottla_table(std::unique_ptr<ottla::capi::TableRows> opened) : rows(std::move(opened)) {}

  const std::unique_ptr<ottla::capi::TableRows> rows;
};

namespace {

using ottla::capi::JsonRows;
using ottla::capi::RecordRows;

const char* or_empty(const char* text) { return text == nullptr ? "" : text; }

JsonRows::Encoding encoding_of(const ottla_schema* schema, const char* message) {
  return {schema == nullptr ? nullptr : schema->schema, or_empty(message)};
}

ottla_error* check_table_arguments(const char* function, ArrowArrayStream* stream,
                                   std::initializer_list<const ottla_schema*> schemas, ottla_table** table) {
  if (ottla_error* error = clear_output(table, function, "the table")) return error;
  if (stream == nullptr || stream->release == nullptr) return null_argument_error(function, "the stream");
  for (const ottla_schema* schema : schemas) {
    if (ottla_error* error = schema == nullptr ? nullptr : check(schema, function)) {
      stream->release(stream);
      return error;
    }
  }
  return nullptr;
}

ottla_error* open_table(std::unique_ptr<ottla::capi::TableRows> rows, ottla_table** table) {
  const auto opened = rows->open();
  if (!opened.ok()) return fail(opened.error());
  *table = new ottla_table(std::move(rows));
  return nullptr;
}

}  // namespace

ottla_error* ottla_table_open(struct ArrowArrayStream* stream, const char* key, const char* timestamp,
                              ottla_table** table) noexcept {
  if (ottla_error* error = check_table_arguments(__func__, stream, {}, table)) return error;
  return open_table(std::make_unique<JsonRows>(*stream, or_empty(key), or_empty(timestamp), JsonRows::Encoding()),
                    table);
}

ottla_error* ottla_table_open_typed(struct ArrowArrayStream* stream, const char* key, const char* timestamp,
                                    const ottla_schema* schema, const char* message, ottla_table** table) noexcept {
  if (ottla_error* error = check_table_arguments(__func__, stream, {schema}, table)) return error;
  return open_table(
      std::make_unique<JsonRows>(*stream, or_empty(key), or_empty(timestamp), encoding_of(schema, message)), table);
}

ottla_error* ottla_table_open_records(struct ArrowArrayStream* stream, const ottla_schema* key_schema,
                                      const char* key_message, const ottla_schema* value_schema,
                                      const char* value_message, ottla_table** table) noexcept {
  if (ottla_error* error = check_table_arguments(__func__, stream, {key_schema, value_schema}, table)) return error;
  return open_table(std::make_unique<RecordRows>(*stream, encoding_of(key_schema, key_message),
                                                 encoding_of(value_schema, value_message)),
                    table);
}

ottla_error* ottla_producer_send_table(ottla_producer* producer, const char* topic, ottla_table* table, int64_t wait_ms,
                                       uint64_t first_tag, size_t* sent_count) noexcept {
  if (ottla_error* error = clear_output(sent_count, __func__, "the number of records")) return error;
  if (ottla_error* error = check(producer, __func__)) return error;
  if (ottla_error* error = check(table, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  const auto rows = table->rows->next();
  if (!rows.ok()) return fail(rows.error());
  if (rows->empty()) return nullptr;
  const auto sent = producer->writer.send(topic, std::nullopt, *rows, first_tag, ottla::capi::wait_duration(wait_ms),
                                          *sent_count, table->rows->partitions());
  table->rows->take(*sent_count);
  if (sent.ok()) return nullptr;
  // The caller of a transaction may not look at events, so it gets the cause here, as it would from the commit.
  const bool has_cause = sent.error().code == ErrorCode::transaction_abortable;
  return fail(has_cause ? producer->writer.record_failure().value_or(sent.error()) : sent.error());
}

void ottla_table_destroy(ottla_table* table) noexcept { ottla::capi::destroy(table, __func__); }

ottla_error* ottla_producer_flush(ottla_producer* producer, int64_t wait_ms) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  if (producer->writer.await_flush(ottla::capi::deadline_after(wait_ms))) return nullptr;
  return fail(ErrorCode::timed_out,
              producer->writer.with_last_error("not all records were acknowledged within " + std::to_string(wait_ms) +
                                               " ms; they may still be stored"));
}

ottla_error* ottla_producer_last_error(ottla_producer* producer, const char* topic) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  std::string text = producer->writer.last_error_text(topic == nullptr ? "" : topic);
  return text.empty() ? nullptr : fail(ErrorCode::timed_out, std::move(text));
}

ottla_error* ottla_producer_start_flush(ottla_producer* producer) noexcept {
  if (ottla_error* error = check(producer, __func__)) return error;
  producer->writer.flush();
  return nullptr;
}

void ottla_producer_destroy(ottla_producer* producer) noexcept { ottla::capi::destroy(producer, __func__); }
