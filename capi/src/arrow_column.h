// Reads a column that comes through Arrow's C interface: bytes, text, integers, timestamps, and lists and structs of
// them. bind() checks all that the interface lets a reader check, so the accessors cannot fail. The interface does not
// give the sizes of most buffers.
#pragma once

#include <cstring>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "capi/ottla.h"
#include "cluster/clients/records/shared_client.h"
#include "core/foundation/base/bytes.h"

namespace ottla::capi {

class ArrowColumn {
 public:
  enum class Kind : uint8_t { other, null, bytes, text, integer, timestamp, list, structure };

  // `path` names it in errors. A dictionary counts as the bytes or texts that it has.
  ArrowColumn(const ArrowSchema& schema, std::string path, size_t depth = 0);

  [[nodiscard]] Kind kind() const { return kind_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const std::string& format() const { return format_; }
  // The item of a list, or the fields of a struct.
  [[nodiscard]] const std::vector<ArrowColumn>& parts() const { return parts_; }

  // The array must have at least `length` rows, and must live as long as they are read.
  Result<void, ClientError> bind(const ArrowArray& array, int64_t length);

  [[nodiscard]] bool is_null(int64_t row) const {
    const auto at = static_cast<uint64_t>(row + offset_);
    return kind_ == Kind::null || (validity_ != nullptr && (validity_[at / 8] >> at % 8 & 1) == 0);
  }
  // Returns the value of a binary, text or null column.
  [[nodiscard]] std::optional<BytesView> bytes(int64_t row) const {
    if (is_null(row)) return std::nullopt;
    if (layout_ != Layout::bounds) return indirect_bytes(row);
    const auto [first, end] = bounds(row);
    return BytesView(data_ + first, static_cast<size_t>(end - first));
  }
  // Returns the value of an integer column, or the index of a dictionary column. An unsigned value that does not fit
  // comes out negative.
  [[nodiscard]] int64_t integer(int64_t row) const {
    switch (width_) {
      case 8: return load<int64_t>(row);
      case 4: return is_unsigned_ ? int64_t{load<uint32_t>(row)} : load<int32_t>(row);
      case 2: return is_unsigned_ ? int64_t{load<uint16_t>(row)} : load<int16_t>(row);
      default: return is_unsigned_ ? int64_t{load<uint8_t>(row)} : load<int8_t>(row);
    }
  }
  // Returns the value of a timestamp or integer column in milliseconds, rounded down. Returns nothing if it is before
  // 1970 or does not fit.
  [[nodiscard]] std::optional<int64_t> milliseconds(int64_t row) const;
  // Returns the range of child rows that a row of a list column contains.
  [[nodiscard]] std::pair<int64_t, int64_t> bounds(int64_t row) const { return {integer(row), integer(row + 1)}; }
  // Returns the child row that holds the fields of a struct column's row.
  [[nodiscard]] int64_t field_row(int64_t row) const { return row + offset_; }

 private:
  enum class Layout : uint8_t { plain, bounds, views, dictionary };
  struct View {
    static constexpr int32_t kInlineSizeMax = 12;  // so short a cell follows its size
    int32_t size, prefix, buffer, start;
  };

  template <class T>
  [[nodiscard]] T load(int64_t row) const {
    T value;
    std::memcpy(&value, values_ + static_cast<size_t>(row + offset_) * sizeof(T), sizeof(T));
    return value;
  }
  [[nodiscard]] std::optional<BytesView> indirect_bytes(int64_t row) const;
  [[nodiscard]] bool has_valid_bounds(int64_t length) const;
  [[nodiscard]] bool has_valid_views(const ArrowArray& array, int64_t length) const;
  [[nodiscard]] Failure<ClientError> malformed(const char* why) const;

  std::string path_;
  std::string format_;
  Kind kind_ = Kind::other;
  Layout layout_ = Layout::plain;
  // The size in bytes of an integer, or of an entry in the offsets buffer.
  int width_ = 0;
  bool is_unsigned_ = false;
  std::vector<ArrowColumn> parts_;  // or the values of a dictionary
  // The remaining members describe the array that is currently bound.
  int64_t offset_ = 0;
  const uint8_t* validity_ = nullptr;
  const uint8_t* values_ = nullptr;
  const uint8_t* data_ = nullptr;
  const void* const* view_buffers_ = nullptr;
};

}  // namespace ottla::capi
