// Records as a stream of Arrow's C interface, which table tools read without copying.
#include <cerrno>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "capi/src/arrow_parts.h"
#include "capi/src/client.h"
#include "capi/src/reader.h"
#include "core/base/utf8.h"

using ottla::BytesColumn;
using ottla::ErrorCode;
using ottla::RecordColumns;
using ottla::RecordReader;
using ottla::capi::ArrayParts;
using ottla::capi::check;
using ottla::capi::fail;
using ottla::capi::kArrowBytes;
using ottla::capi::kArrowText;
using ottla::capi::make_array;
using ottla::capi::make_schema;
using ottla::capi::mark_nulls;
using ottla::capi::null_argument_error;

namespace {

ArrowSchema schema_of_records(bool text_keys, bool text_values) {
  std::vector<ArrowSchema> header = {make_schema("name", kArrowText), make_schema("value", kArrowBytes, {}, true)};
  std::vector<ArrowSchema> headers = {make_schema("header", "+s", std::move(header))};
  return make_schema("", "+s",
                     {make_schema("partition", "i"), make_schema("offset", "l"), make_schema("timestamp", "tsm:UTC"),
                      make_schema("key", text_keys ? kArrowText : kArrowBytes, {}, true),
                      make_schema("value", text_values ? kArrowText : kArrowBytes, {}, true),
                      make_schema("headers", "+L", std::move(headers))});
}

// --- Arrays

using Records = std::shared_ptr<const RecordColumns>;

std::unique_ptr<ArrayParts> parts_of(const Records& records, std::vector<const void*> buffers = {nullptr}) {
  auto parts = std::make_unique<ArrayParts>();
  parts->owner = records;
  parts->buffers = std::move(buffers);
  return parts;
}

ArrowArray array_of(const Records& records, const BytesColumn& column) {
  // Arrow wants an address even for no bytes.
  const void* bytes = column.bytes.empty() ? static_cast<const void*>("") : column.bytes.data();
  auto parts = parts_of(records, {nullptr, column.bounds.data(), bytes});
  const int64_t null_count = mark_nulls(column.is_set, *parts);
  return make_array(column.size(), null_count, std::move(parts));
}

ArrowArray array_of(const Records& records) {
  const size_t count = records->size();
  auto partitions = parts_of(records);
  partitions->partitions.assign(count, records->partition.partition.value());
  partitions->buffers.push_back(partitions->partitions.data());
  auto header = parts_of(records);
  header->children = {array_of(records, records->header_names), array_of(records, records->header_values)};
  auto headers = parts_of(records, {nullptr, records->header_bounds.data()});
  headers->children = {make_array(records->header_names.size(), 0, std::move(header))};
  auto all = parts_of(records);
  all->children = {make_array(count, 0, std::move(partitions)),
                   make_array(count, 0, parts_of(records, {nullptr, records->offsets.data()})),
                   make_array(count, 0, parts_of(records, {nullptr, records->timestamps.data()})),
                   array_of(records, records->keys),
                   array_of(records, records->values),
                   make_array(count, 0, std::move(headers))};
  return make_array(count, 0, std::move(all));
}

// --- The stream

struct RecordStream {
  std::unique_ptr<ottla_reader> reader;
  bool text_keys;
  bool text_values;
  std::string error;
};

// Readers of text columns rely on valid UTF-8. Returns what is wrong; empty if all is well.
std::string find_invalid_utf8(const RecordColumns& records, const BytesColumn& column, const char* what) {
  for (size_t i = 0; i < column.size(); ++i) {
    if (ottla::is_utf8(column.cell(i).value_or(""))) continue;
    return std::string("the ") + what + " at offset " + std::to_string(records.offsets[i]) + " of " +
           records.partition.text() + " is not UTF-8; read this column as bytes";
  }
  return {};
}

int get_record_schema(ArrowArrayStream* stream, ArrowSchema* schema) {
  const auto& state = *static_cast<RecordStream*>(stream->private_data);
  *schema = schema_of_records(state.text_keys, state.text_values);
  return 0;
}

int get_next_records(ArrowArrayStream* stream, ArrowArray* array) {
  auto& state = *static_cast<RecordStream*>(stream->private_data);
  *array = ArrowArray{};
  const auto records = std::make_shared<RecordColumns>();
  const std::lock_guard lock(state.reader->mutex);
  RecordReader::Outcome outcome = RecordReader::Outcome::none_yet;
  while (outcome == RecordReader::Outcome::none_yet) {
    auto taken = state.reader->reader.poll(*records, ottla::capi::deadline_after(-1));
    if (!taken.ok()) {
      state.error = taken.error().text;
      return EIO;
    }
    outcome = *taken;
  }
  if (outcome == RecordReader::Outcome::end) return 0;
  if (state.text_keys) state.error = find_invalid_utf8(*records, records->keys, "key");
  if (state.text_values && state.error.empty()) state.error = find_invalid_utf8(*records, records->values, "value");
  if (!state.error.empty()) return EINVAL;
  *array = array_of(records);
  return 0;
}

const char* get_record_stream_error(ArrowArrayStream* stream) {
  const std::string& error = static_cast<RecordStream*>(stream->private_data)->error;
  return error.empty() ? nullptr : error.c_str();
}

void release_record_stream(ArrowArrayStream* stream) {
  delete static_cast<RecordStream*>(stream->private_data);
  stream->release = nullptr;
}

}  // namespace

ottla_error* ottla_reader_export(ottla_reader* reader, bool text_keys, bool text_values,
                                 struct ArrowArrayStream* stream) noexcept {
  if (stream == nullptr) return null_argument_error(__func__, "the output pointer for the stream");
  *stream = ArrowArrayStream{};
  if (ottla_error* error = check(reader, __func__)) return error;
  if (reader->follow) {
    return fail(ErrorCode::invalid_argument,
                std::string(__func__) + ": a reader with follow=true has no end, so it is no table");
  }
  stream->get_schema = get_record_schema;
  stream->get_next = get_next_records;
  stream->get_last_error = get_record_stream_error;
  stream->release = release_record_stream;
  stream->private_data = new RecordStream{
      .reader = std::unique_ptr<ottla_reader>(reader), .text_keys = text_keys, .text_values = text_values, .error = {}};
  return nullptr;
}
