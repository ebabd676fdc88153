#include "core/replication/state_machine/coordinator_shard.h"

#include "core/protocol/record/batch_builder.h"

namespace ottla {

CoordinatorRecords::View CoordinatorRecords::operator[](size_t index) const {
  OTTLA_ASSERT(index < record_bounds_.size(), index);
  const RecordBounds& bounds = record_bounds_[index];
  const size_t start = index == 0 ? 0 : record_bounds_[index - 1].value_end;
  View view{bytes_.view().slice(start, bounds.key_end - start), std::nullopt};
  if (!bounds.tombstone) view.value = bytes_.view().slice(bounds.key_end, bounds.value_end - bounds.key_end);
  return view;
}

size_t CoordinatorRecords::size_in_batch() const {
  size_t size = 0;
  for (size_t index = 0; index < record_bounds_.size(); ++index) {
    const View record = (*this)[index];
    size += BatchBuilder::record_size_max({.timestamp = Timestamp(), .key = record.key, .value = record.value});
  }
  return size;
}

void CoordinatorRecords::clear() {
  bytes_.clear();
  record_bounds_.clear();
}

}  // namespace ottla
