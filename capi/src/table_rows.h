// The rows of a table as records. The table comes through Arrow's C interface, which every data frame supports, so
// nothing of Arrow's libraries is needed. A subclass says what a row means.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "capi/ottla.h"
#include "cluster/clients/records/registry_client.h"
#include "cluster/clients/records/shared_client.h"
#include "core/protocol/record/batch_builder.h"

namespace ottla::capi {

class TableRows {
 public:
  // What encodes plain JSON. Without a schema nothing is encoded.
  struct Encoding {
    ClientSchemaPtr schema{};
    std::string message{};
  };

  virtual ~TableRows();
  TableRows(const TableRows&) = delete;
  TableRows& operator=(const TableRows&) = delete;

  // The next rows; none at the end. The same ones come again until they are taken. A row that cannot become a record is
  // an error when all rows before it are taken.
  Result<std::span<const RecordToAppend>, ClientError> next();
  // The partitions of those rows, where -1 leaves it to the partitioner. Empty if the table names none.
  [[nodiscard]] std::span<const int32_t> partitions() const;
  void take(size_t count) { taken_ += count; }

  // Reads the table's schema. It must succeed before the other calls.
  Result<void, ClientError> open();

 protected:
  // Takes over the stream.
  explicit TableRows(ArrowArrayStream& stream);

  virtual Result<void, ClientError> read_schema(const ArrowSchema& schema) = 0;
  // The batch stays valid until the next call.
  virtual Result<void, ClientError> bind(const ArrowArray& batch) = 0;
  // Fills rows_ from these rows of the batch. It may stop early, and does so at a bad row: then it says what is wrong.
  virtual Result<void, ClientError> convert(const ArrowArray& batch, int64_t first, int64_t end) = 0;

  std::vector<RecordToAppend> rows_;
  std::vector<int32_t> partitions_;

 private:
  ClientError stream_error();

  ArrowArrayStream stream_;
  ArrowArray batch_{};
  // The index of the next row in batch_.
  int64_t row_ = 0;
  int64_t converted_count_ = 0;  // rows of all batches
  size_t taken_ = 0;
  bool is_at_end_ = false;
  std::optional<ClientError> error_;  // it comes after rows_, and ends the table
};

[[nodiscard]] ClientError column_error(const std::string& path, const std::string& what);

}  // namespace ottla::capi
