#include "core/sim/lab/table.h"

namespace ottla::sim {

void Table::put(Column& column, int64_t value) {
  OTTLA_ASSERT(column.kind == Kind::integer);
  column.integers.push_back(value);
}

void Table::put(Column& column, double value) {
  OTTLA_ASSERT(column.kind == Kind::decimal);
  column.decimals.push_back(value);
}

void Table::put(Column& column, bool value) {
  OTTLA_ASSERT(column.kind == Kind::boolean);
  column.booleans.push_back(value ? 1 : 0);
}

void Table::put(Column& column, std::string_view value) {
  OTTLA_ASSERT(column.kind == Kind::text);
  column.text.append(value);
  column.bounds.push_back(static_cast<int64_t>(column.text.size()));
}

}  // namespace ottla::sim
