#include "capi/src/record_rows.h"

#include <set>
#include <utility>

#include "cluster/clients/records/serdes.h"
#include "core/foundation/model/limits/schema_clients.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::capi {
namespace {

bool has_bytes(const ArrowColumn& column) {
  using enum ArrowColumn::Kind;
  return column.kind() == bytes || column.kind() == text || column.kind() == null;
}

bool has_headers(const ArrowColumn& column) {
  using enum ArrowColumn::Kind;
  if (column.kind() != list) return false;
  const ArrowColumn& header = column.parts()[0];
  if (header.kind() == null) return true;  // the type of lists that are all empty
  return header.kind() == structure && header.parts().size() == 2 && header.parts()[0].kind() == text &&
         has_bytes(header.parts()[1]);
}

}  // namespace

RecordRows::RecordRows(ArrowArrayStream& stream, Encoding key, Encoding value)
    : TableRows(stream), key_{&RecordToAppend::key, std::move(key)}, value_{&RecordToAppend::value, std::move(value)} {}

Result<void, ClientError> RecordRows::read_schema(const ArrowSchema& schema) {
  std::set<std::string> names;
  for (const ArrowColumn& column : table_.emplace(schema, "").parts()) {
    if (!names.insert(column.path()).second) return Failure(column_error(column.path(), "appears twice"));
    OTTLA_TRY_DONE(read_column(column));
  }
  if (!names.contains("value")) return Failure(column_error("value", "is missing; it must hold the records' values"));
  for (Payload* payload : {&key_, &value_}) {
    if (payload->column == nullptr || payload->column->kind() != ArrowColumn::Kind::text) payload->encoding = {};
  }
  return {};
}

Result<void, ClientError> RecordRows::read_column(const ArrowColumn& column) {
  using enum ArrowColumn::Kind;
  const std::string& name = column.path();
  const auto use = [&](const ArrowColumn*& as, bool fits, const char* expected) -> Result<void, ClientError> {
    if (column.kind() == null) return {};
    as = &column;
    if (fits) return {};
    return Failure(
        column_error(name, "has the wrong type (Arrow's format \"" + column.format() + "\"); expects " + expected));
  };
  if (name == "key") return use(key_.column, has_bytes(column), "bytes or text");
  if (name == "value") return use(value_.column, has_bytes(column), "bytes or text");
  if (name == "partition") return use(partition_, column.kind() == integer, "integers");
  if (name == "headers")
    return use(headers_, has_headers(column), "lists of structs of a name (text) and a value (bytes or text), or maps");
  if (name == "timestamp") {
    return use(timestamp_, column.kind() == timestamp || column.kind() == integer,
               "timestamps, or milliseconds since 1970");
  }
  if (name == "offset") return {};
  return Failure(column_error(name, "is not part of a record; expects value, key, timestamp, headers and partition"));
}

Result<void, ClientError> RecordRows::bind(const ArrowArray& batch) { return table_->bind(batch, batch.length); }

Result<void, ClientError> RecordRows::convert(const ArrowArray&, int64_t first, int64_t end) {
  header_views_.clear();
  header_ends_.clear();
  for (Payload* payload : {&key_, &value_}) {
    payload->encoded.clear();
    payload->ends.clear();
  }
  const Timestamp now = wall_now();
  Result<void, ClientError> done;
  for (int64_t row = first; row < end; ++row) {
    auto added = table_->is_null(row) ? Failure(ClientError{ErrorCode::invalid_argument, "the whole row is null"})
                                      : add_row(table_->field_row(row), now);
    if (!added.ok()) {
      done = std::move(added);
      break;
    }
    if (key_.encoded.size() + value_.encoded.size() > limits::kArrowBatchSizeMax) break;
  }
  link_buffers();
  return done;
}

Result<void, ClientError> RecordRows::add_row(int64_t row, Timestamp now) {
  RecordToAppend record{.timestamp = now};
  if (key_.column != nullptr) record.key = key_.column->bytes(row);
  if (value_.column != nullptr) record.value = value_.column->bytes(row);
  if (key_.encoding.schema) OTTLA_TRY_DONE(encode(key_, record.key));
  if (value_.encoding.schema) OTTLA_TRY_DONE(encode(value_, record.value));
  if (timestamp_ != nullptr && !timestamp_->is_null(row)) {
    const auto ms = timestamp_->milliseconds(row);
    if (!ms) return Failure(column_error("timestamp", "has a time before 1970 or too far in the future for a record"));
    record.timestamp = Timestamp::from_ms(*ms);
  }
  if (headers_ != nullptr) OTTLA_TRY_DONE(add_headers(row));
  if (partition_ != nullptr) {
    const bool is_null = partition_->is_null(row);
    const int64_t partition = is_null ? -1 : partition_->integer(row);
    if (!is_null && (partition < 0 || partition > INT32_MAX)) {
      return Failure(column_error(
          "partition", "has " + std::to_string(partition) + "; expects a partition, or null to let the key choose"));
    }
    partitions_.push_back(static_cast<int32_t>(partition));
  }
  rows_.push_back(record);
  return {};
}

Result<void, ClientError> RecordRows::add_headers(int64_t row) {
  const ArrowColumn& header = headers_->parts()[0];
  const auto [first, end] = headers_->bounds(row);
  for (int64_t item = first; item < end && !headers_->is_null(row); ++item) {
    const auto name = header.is_null(item) ? std::nullopt : header.parts()[0].bytes(header.field_row(item));
    if (!name) return Failure(column_error("headers", "has a header without a name"));
    for (const auto& [payload, reserved] : {std::pair(&key_, "__key_schema_id"), {&value_, "__value_schema_id"}}) {
      if (payload->encoding.schema && *name == BytesView::of(reserved)) {
        return Failure(column_error(
            "headers", "has " + std::string(reserved) + ", which would name another schema; leave it out"));
      }
    }
    header_views_.push_back({*name, header.parts()[1].bytes(header.field_row(item))});
  }
  header_ends_.push_back(header_views_.size());
  return {};
}

Result<void, ClientError> RecordRows::encode(Payload& payload, std::optional<BytesView> json) {
  if (json) {
    const std::string_view text(reinterpret_cast<const char*>(json->data()), json->size());
    const auto done = serialize(*payload.encoding.schema, payload.encoding.message, text, payload.encoded);
    if (!done.ok()) return Failure(ClientError{done.error().code, payload.column->path() + ": " + done.error().text});
  }
  payload.ends.push_back(payload.encoded.size());
  return {};
}

// The buffers move while they grow, so the records get their addresses last.
void RecordRows::link_buffers() {
  for (size_t i = 0, start = 0; headers_ != nullptr && i < rows_.size(); start = header_ends_[i++]) {
    rows_[i].headers = std::span(header_views_).subspan(start, header_ends_[i] - start);
  }
  for (const Payload* payload : {&key_, &value_}) {
    for (size_t i = 0, start = 0; payload->encoding.schema && i < rows_.size(); start = payload->ends[i++]) {
      std::optional<BytesView>& cell = rows_[i].*payload->part;
      if (cell) cell = payload->encoded.view().slice(start, payload->ends[i] - start);
    }
  }
}

}  // namespace ottla::capi
