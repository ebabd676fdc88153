// Records of one partition as columns, which other languages and tools can use without a call for each record.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "cluster/clients/records/shared_client.h"
#include "core/client/consumer/fetcher.h"
#include "core/foundation/base/bytes.h"
#include "core/protocol/record/decompression_scratch.h"

namespace ottla {

// Cell i is the bytes from bounds[i] to bounds[i + 1] of `bytes`, or null.
struct BytesColumn {
  std::vector<int64_t> bounds{0};
  std::vector<uint8_t> bytes;
  std::vector<uint8_t> is_set;  // 0: the cell is null

  void add(std::optional<BytesView> cell);
  [[nodiscard]] std::optional<std::string_view> cell(size_t index) const {
    if (is_set[index] == 0) return std::nullopt;
    const auto first = static_cast<size_t>(bounds[index]);
    return std::string_view(reinterpret_cast<const char*>(bytes.data()) + first,
                            static_cast<size_t>(bounds[index + 1]) - first);
  }
  [[nodiscard]] size_t size() const { return is_set.size(); }
};

struct RecordColumns {
  TopicPartition partition;
  std::vector<int64_t> offsets;
  std::vector<int64_t> timestamps;  // milliseconds since 1970
  std::vector<int32_t> attempts;    // the delivery counts; only a share group has them
  BytesColumn keys;
  BytesColumn values;
  // The headers of record i are those from header_bounds[i] to header_bounds[i + 1].
  std::vector<int64_t> header_bounds{0};
  BytesColumn header_names;
  BytesColumn header_values;

  void add(const RecordView& record);
  void reserve(size_t count, size_t values_size);
  [[nodiscard]] size_t size() const { return offsets.size(); }
  [[nodiscard]] size_t payload_size() const {
    return keys.bytes.size() + values.bytes.size() + header_names.bytes.size() + header_values.bytes.size();
  }
};

// Some consecutive records of columns that never change.
struct RecordSlice {
  std::shared_ptr<const RecordColumns> columns;
  size_t first = 0;
  size_t count = 0;

  static RecordSlice of(RecordColumns records) {
    const size_t size = records.size();
    return {std::make_shared<const RecordColumns>(std::move(records)), 0, size};
  }
};

// Adds the fetched records that lie below `end`, if there is one. Returns whether there are no more before the end.
// With an error, `records` has what came before the damage.
Result<bool, ClientError> read_columns(const CompletedFetch& fetched, std::optional<Offset> end,
                                       DecompressionScratch& scratch, RecordColumns& records);

// Adds up to `count_max` fetched records that lie below `end`, and decodes only the batches that it needs for them.
// Returns the position after them, which also passes markers and aborted records. Errors are as above.
Result<Offset, ClientError> read_first_columns(const CompletedFetch& fetched, Offset end, size_t count_max,
                                               DecompressionScratch& scratch, RecordColumns& records);

}  // namespace ottla
