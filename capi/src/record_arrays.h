// Fetched records as arrays of Arrow's C interface, which share the records' memory.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "capi/src/arrow_parts.h"
#include "capi/src/client.h"
#include "capi/src/registry.h"
#include "capi/src/typed_column.h"

namespace ottla::capi {

using SharedRecords = std::shared_ptr<const RecordColumns>;

// The columns are partition, offset, timestamp, key, value and headers, and then those in `more`.
ArrowSchema schema_of_records(ArrowSchema key, ArrowSchema value, const std::vector<ArrowSchema>& more = {});
ArrowArray array_of_records(const SharedRecords& records, ArrowArray keys, ArrowArray values,
                            const std::vector<ArrowArray>& more = {});
// `owner` keeps the column alive.
ArrowArray array_of_bytes(std::shared_ptr<const void> owner, const BytesColumn& column);

// The text with U+FFFD in place of bytes that are not UTF-8. Readers of text columns rely on valid UTF-8.
std::string as_utf8(std::string_view text);

// Makes a column of keys or of values that has the type of a decoder's reader schema.
class DecodedColumn {
 public:
  // `is_strict`: see TypedColumn.
  static Result<std::unique_ptr<DecodedColumn>, ClientError> make(const ottla_decoder& decoder, bool of_keys,
                                                                  bool is_strict);

  // Adds a row. After an error it is null; invalid_record is about the record, and any other about the registry.
  Result<void, ClientError> add(const RecordColumns& records, size_t index, Instant deadline);
  [[nodiscard]] TypedColumn& cells() { return cells_; }

 private:
  DecodedColumn(const ottla_decoder& decoder, const DataType& type, bool of_keys, bool is_strict);

  const bool of_keys_;
  const ClientSchemaPtr reader_;  // has the column's type
  TypedColumn cells_;
  Deserializer deserializer_;
};

// The records from `first` to `end`, in columns of their own.
SharedRecords copy_records(const RecordColumns& all, size_t first, size_t end);

}  // namespace ottla::capi
