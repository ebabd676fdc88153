// The records of one poll of many partitions, and their export as Arrow tables.
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "capi/src/consumer.h"
#include "capi/src/record_arrays.h"
#include "core/foundation/model/limits/schema_clients.h"

using ottla::BytesColumn;
using ottla::ClientError;
using ottla::GroupReader;
using ottla::capi::as_utf8;
using ottla::capi::DecodedColumn;
using ottla::capi::make_schema;
using ottla::capi::SharedRecords;

namespace ottla::capi {

// Columns that were made once, and that any number of streams share.
template <class Arrow>
struct OwnedColumns {
  OwnedColumns() = default;
  OwnedColumns(const OwnedColumns&) = delete;
  OwnedColumns& operator=(const OwnedColumns&) = delete;
  ~OwnedColumns() {
    for (Arrow& column : columns) column.release(&column);
  }

  std::vector<Arrow> columns;
};

struct PolledChunk {
  SharedRecords records;
  std::shared_ptr<const OwnedColumns<ArrowArray>> decoded{};
};

struct PolledTable {
  std::vector<PolledChunk> chunks{};
  std::shared_ptr<const OwnedColumns<ArrowSchema>> decoded{};
};

}  // namespace ottla::capi

using ottla::capi::OwnedColumns;
using ottla::capi::PolledChunk;
using ottla::capi::PolledTable;

namespace {

ArrowSchema copy_of(const ArrowSchema& schema) {
  std::vector<ArrowSchema> children;
  for (int64_t i = 0; i < schema.n_children; ++i) children.push_back(copy_of(*schema.children[i]));
  return make_schema(schema.name, schema.format, std::move(children), (schema.flags & ARROW_FLAG_NULLABLE) != 0);
}

ArrowArray view_of(const ArrowArray& array, const std::shared_ptr<const void>& owner) {
  auto parts = std::make_unique<ottla::capi::ArrayParts>();
  parts->owner = owner;
  parts->buffers.assign(array.buffers, array.buffers + array.n_buffers);
  for (int64_t i = 0; i < array.n_children; ++i) parts->children.push_back(view_of(*array.children[i], owner));
  return ottla::capi::make_array(static_cast<size_t>(array.length), array.null_count, std::move(parts));
}

struct PolledStream {
  PolledTable table;
  size_t next_index = 0;

  [[nodiscard]] ArrowSchema schema() const {
    using ottla::capi::kArrowBytes;
    std::vector<ArrowSchema> more;
    if (table.decoded) {
      for (const ArrowSchema& column : table.decoded->columns) more.push_back(copy_of(column));
    }
    return ottla::capi::schema_of_records(make_schema("key", kArrowBytes, {}, true),
                                          make_schema("value", kArrowBytes, {}, true), more);
  }
  int next(ArrowArray& batch) {
    using ottla::capi::array_of_bytes;
    if (next_index == table.chunks.size()) return 0;
    const auto& [records, decoded] = table.chunks[next_index++];
    std::vector<ArrowArray> more;
    if (decoded) {
      for (const ArrowArray& column : decoded->columns) more.push_back(view_of(column, decoded));
    }
    batch = ottla::capi::array_of_records(records, array_of_bytes(records, records->keys),
                                          array_of_bytes(records, records->values), more);
    return 0;
  }
};

// Tools count microseconds in 64 bits, so one such timestamp would fail their read of the whole table.
void drop_distant_timestamps(ottla::RecordColumns& records) {
  constexpr int64_t kDistanceMax = int64_t{1} << 52;  // milliseconds: about 140,000 years
  for (int64_t& ms : records.timestamps) {
    if (ms > kDistanceMax || ms < -kDistanceMax) ms = -1;
  }
}

using NamedColumns = std::vector<std::pair<std::string, std::unique_ptr<DecodedColumn>>>;

// Appends the records to the table, in several chunks if they are large once they are decoded.
ottla::Result<void, ClientError> decode_chunk(const SharedRecords& records, const NamedColumns& columns,
                                              ottla::Instant deadline, PolledTable& table) {
  for (size_t first = 0, end = 0; first < records->size(); first = end) {
    const auto problems = std::make_shared<BytesColumn>();
    for (bool is_full = false; end < records->size() && !is_full; ++end) {
      std::string problem;
      for (const auto& [name, column] : columns) {
        auto added = column->add(*records, end, deadline);
        if (!added.ok() && added.error().code != ErrorCode::invalid_record) return added;
        if (!added.ok() && problem.empty())
          problem = "the " + name + " cannot be decoded: " + as_utf8(added.error().text);
        is_full |= column->cells().size() > ottla::limits::kArrowBatchSizeMax;
      }
      problems->add(problem.empty() ? std::nullopt : std::optional(ottla::BytesView::of(problem)));
    }
    const auto decoded = std::make_shared<OwnedColumns<ArrowArray>>();
    for (const auto& [name, column] : columns) decoded->columns.push_back(column->cells().take());
    decoded->columns.push_back(ottla::capi::array_of_bytes(problems, *problems));
    const bool is_whole = end - first == records->size();
    table.chunks.push_back({is_whole ? records : ottla::capi::copy_records(*records, first, end), decoded});
  }
  return {};
}

}  // namespace

struct ottla_batches : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_batches";

  [[nodiscard]] PolledTable table(const std::string& topic) const {
    const auto found = tables.find(topic);
    return found == tables.end() ? PolledTable() : found->second;
  }

  std::vector<GroupReader::PolledPartition> partitions;
  std::map<std::string, PolledTable> tables;  // by topic
};

ottla_error* ottla_consumer_poll_batches(ottla_consumer* consumer, size_t record_count_max, size_t end_count,
                                         const char* const* topics, const int32_t* partitions, const int64_t* ends,
                                         int64_t wait_ms, ottla_batches** batches, bool* at_end) noexcept {
  if (batches == nullptr || at_end == nullptr) return null_argument_error(__func__, "the output pointer for a result");
  *batches = nullptr;
  *at_end = false;
  if (ottla_error* error = ottla::capi::check_consumer(consumer, __func__)) return error;
  if (record_count_max == 0)
    return fail(ErrorCode::invalid_argument, std::string(__func__) + ": record_count_max must be at least 1");
  if (end_count > 0 && (topics == nullptr || partitions == nullptr || ends == nullptr))
    return null_argument_error(__func__, "the list of ends");
  std::map<ottla::TopicPartition, ottla::Offset> limits;
  for (size_t at = 0; at < end_count; ++at) {
    if (topics[at] == nullptr) return null_argument_error(__func__, "the name of a topic");
    if (ends[at] < 0) return fail(ErrorCode::invalid_argument, std::string(__func__) + ": an end must not be negative");
    limits.insert_or_assign({topics[at], ottla::PartitionIndex(partitions[at])}, ottla::Offset(ends[at]));
  }
  GroupReader::Polled polled;
  const auto outcome = await_records(consumer->reader, ottla::capi::wait_duration(wait_ms),
                                     [&] { return consumer->reader.poll_many(record_count_max, limits, polled); });
  if (!outcome.ok()) return fail(outcome.error());
  auto made = std::make_unique<ottla_batches>();
  made->partitions = std::move(polled.partitions);
  for (ottla::RecordColumns& records : polled.records) {
    drop_distant_timestamps(records);
    PolledTable& table = made->tables[records.partition.topic];
    table.chunks.push_back({std::make_shared<ottla::RecordColumns>(std::move(records))});
  }
  *at_end = polled.is_at_end;
  *batches = made.release();
  return nullptr;
}

size_t ottla_batches_partition_count(const ottla_batches* batches) noexcept {
  return batches == nullptr ? 0 : batches->partitions.size();
}

ottla_error* ottla_batches_partition(const ottla_batches* batches, size_t index, const char** topic, int32_t* partition,
                                     size_t* record_count, int64_t* start_offset, int64_t* next_offset,
                                     int64_t* end_offset) noexcept {
  const bool exists = index < ottla_batches_partition_count(batches);
  const GroupReader::PolledPartition none{.partition = {"", ottla::PartitionIndex(0)}};
  const GroupReader::PolledPartition& polled = exists ? batches->partitions[index] : none;
  if (topic != nullptr) *topic = exists ? polled.partition.topic.c_str() : nullptr;
  if (partition != nullptr) *partition = polled.partition.partition.value();
  if (record_count != nullptr) *record_count = polled.record_count;
  if (start_offset != nullptr) *start_offset = exists ? polled.start.value() : 0;
  if (next_offset != nullptr) *next_offset = exists ? polled.next.value() : 0;
  if (end_offset != nullptr) *end_offset = exists ? polled.end.value() : 0;
  if (ottla_error* error = check(batches, __func__)) return error;
  if (exists) return nullptr;
  return fail(ErrorCode::invalid_argument, std::string(__func__) + ": the index is " + std::to_string(index) +
                                               ", and there are " + std::to_string(batches->partitions.size()));
}

ottla_error* ottla_batches_export(const ottla_batches* batches, const char* topic,
                                  struct ArrowArrayStream* stream) noexcept {
  if (ottla_error* error = clear_output(stream, __func__, "the stream")) return error;
  if (ottla_error* error = check(batches, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  *stream = ottla::capi::make_stream(PolledStream{batches->table(topic)});
  return nullptr;
}

ottla_error* ottla_batches_decode(const ottla_batches* batches, const char* topic, const ottla_decoder* keys,
                                  const ottla_decoder* values, int64_t wait_ms, ottla_batches** decoded) noexcept {
  if (ottla_error* error = clear_output(decoded, __func__, "the result")) return error;
  if (ottla_error* error = check(batches, __func__)) return error;
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  NamedColumns columns;
  const auto schemas = std::make_shared<OwnedColumns<ArrowSchema>>();
  for (const bool of_keys : {true, false}) {
    const ottla_decoder* decoder = of_keys ? keys : values;
    if (decoder == nullptr) continue;
    if (ottla_error* error = check(decoder, __func__)) return error;
    auto column = DecodedColumn::make(*decoder, of_keys, true);
    if (!column.ok()) return fail(column.error().code, std::string(__func__) + ": " + column.error().text);
    const std::string name = of_keys ? "key" : "value";
    schemas->columns.push_back((*column)->cells().schema("decoded_" + name));
    columns.emplace_back(name, std::move(*column));
  }
  schemas->columns.push_back(make_schema("problem", ottla::capi::kArrowText, {}, true));
  auto made = std::make_unique<ottla_batches>();
  for (const auto& polled : batches->partitions) {
    if (polled.partition.topic == topic) made->partitions.push_back(polled);
  }
  PolledTable& table = made->tables[topic];
  table.decoded = schemas;
  const ottla::Instant deadline = ottla::capi::deadline_after(wait_ms);
  const PolledTable source = batches->table(topic);
  for (const PolledChunk& chunk : source.chunks) {
    const auto done = decode_chunk(chunk.records, columns, deadline, table);
    if (!done.ok()) return fail(done.error());
  }
  *decoded = made.release();
  return nullptr;
}

void ottla_batches_destroy(ottla_batches* batches) noexcept { ottla::capi::destroy(batches, __func__); }
