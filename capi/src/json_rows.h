// The rows of a table as records: each is a JSON object with the columns as its fields.
//
// Timestamps become ISO 8601, and those with a time zone are written in UTC. A row with NaN, an infinity or a date
// outside the years 0 to 9999 is an error. A schema may encode the JSON. Avro and Protobuf take NaN and the infinities.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "capi/src/table_rows.h"

namespace ottla::capi {

// A column, or a part of one: the items of lists, the fields of structs, and the values that a dictionary has.
class JsonCell {
 public:
  // `path` names it in errors. With `names_non_finite`, NaN and the infinities become their names, as text.
  static Result<JsonCell, ClientError> make(const ArrowSchema& schema, const std::string& path, bool names_non_finite);

  void bind(const ArrowArray& array);
  void print(int64_t row, std::string& out) const;
  // The text of a row, or nothing for a null. Only for columns of text.
  [[nodiscard]] std::optional<std::string_view> text(int64_t row) const;
  [[nodiscard]] bool is_text() const;
  [[nodiscard]] bool is_integer() const;
  // The timestamp of a row, or nothing for a null. Only for timestamp columns.
  [[nodiscard]] std::optional<Timestamp> timestamp(int64_t row) const;
  [[nodiscard]] bool is_timestamp() const;
  // Returns the name of a struct's first field whose value in this row cannot be written as JSON.
  [[nodiscard]] std::string unprintable_field(int64_t row) const;
  // A field of a struct; null if there is none of this name.
  [[nodiscard]] const JsonCell* find(std::string_view name) const;

 private:
  using Print = void (*)(const JsonCell& cell, int64_t at, std::string& out);
  using IndexAt = int64_t (*)(const JsonCell& cell, int64_t at);  // into the dictionary
  struct Kind {
    std::string_view format;  // as Arrow names it; a prefix, if it ends in a colon
    Print print;
    IndexAt index = nullptr;
  };
  struct Printers;

  template <class T>
  [[nodiscard]] T value(int64_t at, size_t buffer = 1) const {
    return static_cast<const T*>(array_->buffers[buffer])[at];
  }
  [[nodiscard]] bool is_null(int64_t at) const;
  [[nodiscard]] std::string_view text_at(int64_t at) const;
  void print_items(int64_t first, int64_t end, std::string& out) const;

  std::string name_;  // as JSON, with its colon
  std::string format_;
  Print print_ = nullptr;
  IndexAt index_ = nullptr;
  bool names_non_finite_ = false;
  int64_t scale_ = 0;  // digits after the point, or items of a list
  std::vector<JsonCell> parts_;
  const ArrowArray* array_ = nullptr;
};

class JsonRows final : public TableRows {
 public:
  // `key` and `timestamp` name the columns that have the records' keys and times; empty if there are none.
  JsonRows(ArrowArrayStream& stream, std::string key, std::string timestamp, Encoding encoding);

 private:
  Result<void, ClientError> read_schema(const ArrowSchema& schema) override;
  Result<void, ClientError> bind(const ArrowArray& batch) override;
  Result<void, ClientError> convert(const ArrowArray& batch, int64_t first, int64_t end) override;
  // Appends the row's value to values_, or says why the row cannot become a record.
  Result<void, ClientError> add_value(const ArrowArray& batch, int64_t row);
  // Nothing for a null. It is valid until the next convert().
  std::optional<std::string_view> key_of(int64_t row);

  const std::string key_name_;
  const std::string timestamp_name_;
  const Encoding encoding_;
  std::optional<JsonCell> table_;
  const JsonCell* key_ = nullptr;  // their columns, if there are any
  const JsonCell* timestamp_ = nullptr;
  // The JSON text of the current row.
  std::string text_;
  BytesBuffer values_;
  std::string key_digits_;
  std::vector<size_t> ends_;  // in values_, for each row
};

}  // namespace ottla::capi
