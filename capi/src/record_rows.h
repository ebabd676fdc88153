// A table whose columns are the parts of records: key, value, timestamp, headers and partition. The records refer to
// the table's memory, except for keys and values that a schema encodes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "capi/src/arrow_column.h"
#include "capi/src/table_rows.h"

namespace ottla::capi {

class RecordRows final : public TableRows {
 public:
  // With a schema, a column of text has plain JSON, which is encoded.
  RecordRows(ArrowArrayStream& stream, Encoding key, Encoding value);

 private:
  // The keys, or the values.
  struct Payload {
    std::optional<BytesView> RecordToAppend::* part;
    Encoding encoding;
    const ArrowColumn* column = nullptr;
    BytesBuffer encoded{};
    std::vector<size_t> ends{};  // in `encoded`, for each row
  };

  Result<void, ClientError> read_schema(const ArrowSchema& schema) override;
  Result<void, ClientError> read_column(const ArrowColumn& column);
  Result<void, ClientError> bind(const ArrowArray& batch) override;
  Result<void, ClientError> convert(const ArrowArray& batch, int64_t first, int64_t end) override;
  Result<void, ClientError> add_row(int64_t row, Timestamp now);
  Result<void, ClientError> add_headers(int64_t row);
  static Result<void, ClientError> encode(Payload& payload, std::optional<BytesView> json);
  void link_buffers();

  std::optional<ArrowColumn> table_;
  // A column that is missing, or that has the type null, is a null pointer.
  Payload key_;
  Payload value_;
  const ArrowColumn* timestamp_ = nullptr;
  const ArrowColumn* partition_ = nullptr;
  const ArrowColumn* headers_ = nullptr;
  std::vector<HeaderView> header_views_;
  std::vector<size_t> header_ends_;  // for each row
};

}  // namespace ottla::capi
