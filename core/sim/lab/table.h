// The result of a query: named columns, each with values of one kind, some of which may be missing.
//
//   Table table({{"ms", Table::Kind::decimal}, {"node", Table::Kind::integer}, {"role", Table::Kind::text}});
//   table.add(ms_of(now), node, role);
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/time.h"

namespace ottla::sim {

class Table {
 public:
  enum class Kind : uint8_t { integer, decimal, text, boolean };
  struct Column {
    const char* name;  // a literal
    Kind kind;
    std::vector<uint8_t> is_set{};  // for each row
    // Only one of these is in use. A row without a value has some value there.
    std::vector<int64_t> integers{};
    std::vector<double> decimals{};
    std::vector<uint8_t> booleans{};
    // The texts of all rows are concatenated, and `bounds` has the position at which each ends.
    std::string text{};
    std::vector<int64_t> bounds{0};
  };

  explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}

  // Adds a row, with a cell for each column. An empty std::optional is a missing value.
  template <class... Cells>
  void add(const Cells&... cells) {
    OTTLA_ASSERT(sizeof...(cells) == columns_.size());
    size_t at = 0;
    (put_cell(columns_[at++], cells), ...);
    ++size_;
  }

  [[nodiscard]] const std::vector<Column>& columns() const { return columns_; }
  [[nodiscard]] size_t size() const { return size_; }

 private:
  static void put(Column& column, int64_t value);
  static void put(Column& column, double value);
  static void put(Column& column, bool value);
  static void put(Column& column, std::string_view value);

  template <class Cell>
  static void put_cell(Column& column, const std::optional<Cell>& cell) {
    put_cell(column, cell.value_or(Cell()));
    column.is_set.back() = cell.has_value() ? 1 : 0;
  }
  template <class Cell>
  static void put_cell(Column& column, const Cell& cell) {
    column.is_set.push_back(1);
    if constexpr (requires { cell.value(); }) {
      put(column, static_cast<int64_t>(cell.value()));  // an offset or an id
    } else if constexpr (std::same_as<Cell, bool> || std::floating_point<Cell>) {
      put(column, cell);
    } else if constexpr (std::integral<Cell>) {
      put(column, static_cast<int64_t>(cell));
    } else {
      put(column, std::string_view(cell));
    }
  }

  std::vector<Column> columns_;
  size_t size_ = 0;
};

// Milliseconds with three digits behind the point.
// Times are rounded up to microseconds. So a lab that goes back to the time of a row has that row.
inline Duration rounded_up(Duration time) { return Duration::from_us((time + Duration::from_ns(999)).us()); }
inline double ms_of(Duration time) { return static_cast<double>(rounded_up(time).us()) / 1000; }

}  // namespace ottla::sim
