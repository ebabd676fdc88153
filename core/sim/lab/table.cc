#include "core/sim/lab/table.h"

namespace ottla::sim {

void Table::put(Column& column, int64_t value, bool is_set) {
  OTTLA_ASSERT(column.kind == Kind::integer);
  column.integers.push_back(value);
  column.is_set.push_back(is_set ? 1 : 0);
}

void Table::put(Column& column, double value, bool is_set) {
  OTTLA_ASSERT(column.kind == Kind::decimal);
  column.decimals.push_back(value);
  column.is_set.push_back(is_set ? 1 : 0);
}

void Table::put(Column& column, bool value, bool is_set) {
  OTTLA_ASSERT(column.kind == Kind::boolean);
  column.booleans.push_back(value ? 1 : 0);
  column.is_set.push_back(is_set ? 1 : 0);
}

void Table::put(Column& column, std::string_view value, bool is_set) {
  OTTLA_ASSERT(column.kind == Kind::text);
  column.text.append(value);
  column.bounds.push_back(static_cast<int64_t>(column.text.size()));
  column.is_set.push_back(is_set ? 1 : 0);
}

}  // namespace ottla::sim
