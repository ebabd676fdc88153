#include "capi/src/table_rows.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace ottla::capi {
namespace {

constexpr int64_t kRowsMax = 1024;  // that are converted at once

}  // namespace

ClientError column_error(const std::string& path, const std::string& what) {
  return {ErrorCode::invalid_argument, "column " + path + " " + what};
}

TableRows::TableRows(ArrowArrayStream& stream) : stream_(std::exchange(stream, ArrowArrayStream{})) {}

TableRows::~TableRows() {
  if (batch_.release != nullptr) batch_.release(&batch_);
  if (stream_.release != nullptr) stream_.release(&stream_);
}

ClientError TableRows::stream_error() {
  const char* why = stream_.get_last_error(&stream_);
  return {ErrorCode::invalid_argument, std::string("the table ends with an error: ") + (why == nullptr ? "" : why)};
}

Result<void, ClientError> TableRows::open() {
  ArrowSchema schema{};
  if (stream_.get_schema(&stream_, &schema) != 0) return Failure(stream_error());
  Result<void, ClientError> read = Failure(
      ClientError{ErrorCode::invalid_argument,
                  "this is not a table, because it has no columns; send a single column as a list of its values"});
  if (std::string_view(schema.format) == "+s") read = read_schema(schema);
  schema.release(&schema);
  return read;
}

std::span<const int32_t> TableRows::partitions() const {
  return partitions_.empty() ? std::span<const int32_t>() : std::span(partitions_).subspan(taken_);
}

Result<std::span<const RecordToAppend>, ClientError> TableRows::next() {
  while (taken_ == rows_.size()) {
    rows_.clear();
    partitions_.clear();
    taken_ = 0;
    if (error_) return Failure(*error_);
    if (is_at_end_) break;
    Result<void, ClientError> done;
    if (row_ < batch_.length) {
      done = convert(batch_, row_, std::min(batch_.length, row_ + kRowsMax));
      row_ += std::ssize(rows_);
      converted_count_ += std::ssize(rows_);
    } else {
      if (batch_.release != nullptr) batch_.release(&batch_);
      batch_ = ArrowArray{};
      row_ = 0;
      if (stream_.get_next(&stream_, &batch_) != 0) error_ = stream_error();
      is_at_end_ = error_ || batch_.release == nullptr;
      if (!is_at_end_ && batch_.length > 0) done = bind(batch_);
    }
    if (!done.ok()) {
      error_ = ClientError{done.error().code, "row " + std::to_string(converted_count_) + ": " + done.error().text +
                                                  ". Only the rows before it were sent"};
      stream_.release(&stream_);  // DuckDB runs no other query until then, and a traceback may keep this table
    }
  }
  return std::span<const RecordToAppend>(rows_).subspan(taken_);
}

}  // namespace ottla::capi
