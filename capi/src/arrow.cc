// Records as a stream of Arrow's C interface, which table tools read without copying.
#include <cerrno>
#include <cstring>
#include <memory>
#include <string>
#include <utility>

#include "capi/src/reader.h"
#include "capi/src/record_arrays.h"
#include "core/foundation/base/utf8.h"
#include "core/foundation/model/limits/schema_clients.h"

using ottla::BytesColumn;
using ottla::RecordColumns;
using ottla::RecordReader;
using ottla::capi::kArrowBytes;
using ottla::capi::kArrowText;
using ottla::capi::make_schema;
using ottla::capi::SharedRecords;

namespace {

// Makes the column of the keys, or of the values: bytes, text, or what a decoder's reader schema describes.
class PayloadColumn {
 public:
  PayloadColumn(bool of_keys, bool is_text) : of_keys_(of_keys), is_text_(is_text) {}

  ottla::Result<void, ottla::ClientError> decode_with(const ottla_decoder& decoder, bool bad_as_null, int64_t wait_ms) {
    OTTLA_TRY(typed_, ottla::capi::DecodedColumn::make(decoder, of_keys_, false));
    bad_as_null_ = bad_as_null;
    wait_ms_ = wait_ms;
    return {};
  }

  [[nodiscard]] ArrowSchema schema() const {
    return typed_ ? typed_->cells().schema(name()) : make_schema(name(), is_text_ ? kArrowText : kArrowBytes, {}, true);
  }

  void begin_batch() { deadline_ = ottla::capi::deadline_after(wait_ms_); }
  [[nodiscard]] bool is_full() const { return typed_ && typed_->cells().size() > ottla::limits::kArrowBatchSizeMax; }

  // False: `error` says what is wrong.
  bool add(const RecordColumns& records, size_t index, std::string& error) {
    if (typed_) return decode(records, index, error);
    // Readers of text columns rely on valid UTF-8.
    if (!is_text_ || ottla::is_utf8(cells_of(records).cell(index).value_or(""))) return true;
    error = position(records, index) + " is not UTF-8; read this column as bytes";
    return false;
  }

  // `records` are those that were added.
  ArrowArray take(const SharedRecords& records) {
    return typed_ ? typed_->cells().take() : ottla::capi::array_of_bytes(records, cells_of(*records));
  }

 private:
  [[nodiscard]] const char* name() const { return of_keys_ ? "key" : "value"; }
  [[nodiscard]] const BytesColumn& cells_of(const RecordColumns& records) const {
    return of_keys_ ? records.keys : records.values;
  }
  [[nodiscard]] std::string position(const RecordColumns& records, size_t index) const {
    return std::string("the ") + name() + " at offset " + std::to_string(records.offsets[index]) + " of " +
           records.partition.text();
  }

  bool decode(const RecordColumns& records, size_t index, std::string& error) {
    const auto added = typed_->add(records, index, deadline_);
    // A registry that does not answer makes no record bad.
    if (added.ok() || (bad_as_null_ && added.error().code == ErrorCode::invalid_record)) return true;
    error = position(records, index) + " cannot be decoded: " + added.error().text;
    return false;
  }

  bool of_keys_;
  bool is_text_;
  bool bad_as_null_ = false;
  int64_t wait_ms_ = 0;
  ottla::Instant deadline_;
  std::unique_ptr<ottla::capi::DecodedColumn> typed_;
};

struct RecordStream {
  PayloadColumn keys;
  PayloadColumn values;
  std::unique_ptr<ottla_reader> reader{};
  SharedRecords fetched{};  // null once all of them are exported
  size_t next_index = 0;    // into them
  std::string error{};

  [[nodiscard]] ArrowSchema schema() const { return ottla::capi::schema_of_records(keys.schema(), values.schema()); }
  int next(ArrowArray& batch);
};

int RecordStream::next(ArrowArray& batch) {
  if (!error.empty()) return EINVAL;
  while (!fetched) {
    const auto records = std::make_shared<RecordColumns>();
    RecordReader& source = reader->reader;
    auto outcome = await_records(source, ottla::capi::wait_duration(-1), [&] { return source.poll(*records); });
    if (!outcome.ok()) {
      error = outcome.error().text;
      return EIO;
    }
    if (*outcome == ottla::PollOutcome::end) return 0;
    if (*outcome == ottla::PollOutcome::records) fetched = records;
    next_index = 0;
  }
  SharedRecords records = fetched;
  const size_t first = next_index;
  size_t& end = next_index;
  keys.begin_batch();
  values.begin_batch();
  for (; end < records->size() && !keys.is_full() && !values.is_full(); ++end) {
    if (!keys.add(*records, end, error) || !values.add(*records, end, error)) return EINVAL;
  }
  if (end == records->size()) fetched = nullptr;
  if (end - first < records->size()) records = ottla::capi::copy_records(*records, first, end);
  batch = ottla::capi::array_of_records(records, keys.take(records), values.take(records));
  return 0;
}

ottla_error* export_records(const char* function, ottla_reader* reader, RecordStream state, ArrowArrayStream* stream) {
  if (ottla_error* error = check(reader, function)) return error;
  if (reader->follow) {
    return fail(ErrorCode::invalid_argument,
                std::string(function) + ": a reader with follow=true has no end, so it cannot be read as a table");
  }
  state.reader.reset(reader);
  *stream = ottla::capi::make_stream(std::move(state));
  return nullptr;
}

}  // namespace

ottla_error* ottla_reader_export(ottla_reader* reader, bool text_keys, bool text_values,
                                 struct ArrowArrayStream* stream) noexcept {
  if (ottla_error* error = clear_output(stream, __func__, "the stream")) return error;
  return export_records(__func__, reader, {.keys = {true, text_keys}, .values = {false, text_values}}, stream);
}

ottla_error* ottla_reader_export_typed(ottla_reader* reader, bool text_keys, bool text_values,
                                       const ottla_decoder* keys, const ottla_decoder* values, bool bad_as_null,
                                       int64_t wait_ms, struct ArrowArrayStream* stream) noexcept {
  if (ottla_error* error = clear_output(stream, __func__, "the stream")) return error;
  RecordStream state{.keys = {true, text_keys}, .values = {false, text_values}};
  for (const auto& [column, decoder] : {std::pair(&state.keys, keys), std::pair(&state.values, values)}) {
    if (decoder == nullptr) continue;
    if (ottla_error* error = check(decoder, __func__)) return error;
    const auto done = column->decode_with(*decoder, bad_as_null, wait_ms);
    if (!done.ok()) return fail(done.error().code, std::string(__func__) + ": " + done.error().text);
  }
  return export_records(__func__, reader, std::move(state), stream);
}
