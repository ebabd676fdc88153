#include "capi/src/batch.h"

using ottla::BytesColumn;
using ottla::RecordColumns;

namespace {

// The columns of headers are indexed by ottla_batch_header_bounds, so they do not begin at the batch's first record.
void get_column(const ottla_batch* batch, BytesColumn RecordColumns::* column, const int64_t** bounds,
                const uint8_t** bytes, const uint8_t** is_set) {
  static const BytesColumn none;
  const BytesColumn& found = batch == nullptr ? none : *batch->records.columns.*column;
  const bool is_by_record = column == &RecordColumns::keys || column == &RecordColumns::values;
  const size_t first = batch != nullptr && is_by_record ? batch->records.first : 0;
  if (bounds != nullptr) *bounds = found.bounds.data() + first;
  if (bytes != nullptr) *bytes = found.bytes.data();
  if (is_set != nullptr) *is_set = found.is_set.data() + first;
}

template <class T>
const T* get_numbers(const ottla_batch* batch, std::vector<T> RecordColumns::* column) {
  if (batch == nullptr) return nullptr;
  const std::vector<T>& numbers = *batch->records.columns.*column;
  return numbers.empty() ? nullptr : numbers.data() + batch->records.first;
}

}  // namespace

size_t ottla_batch_count(const ottla_batch* batch) noexcept { return batch == nullptr ? 0 : batch->records.count; }
const char* ottla_batch_topic(const ottla_batch* batch) noexcept {
  return batch == nullptr ? "" : batch->records.columns->partition.topic.c_str();
}
int32_t ottla_batch_partition(const ottla_batch* batch) noexcept {
  return batch == nullptr ? -1 : batch->records.columns->partition.partition.value();
}
const int64_t* ottla_batch_offsets(const ottla_batch* batch) noexcept {
  return get_numbers(batch, &RecordColumns::offsets);
}
const int64_t* ottla_batch_timestamps(const ottla_batch* batch) noexcept {
  return get_numbers(batch, &RecordColumns::timestamps);
}
const int32_t* ottla_batch_attempts(const ottla_batch* batch) noexcept {
  return get_numbers(batch, &RecordColumns::attempts);
}
void ottla_batch_keys(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                      const uint8_t** is_set) noexcept {
  get_column(batch, &RecordColumns::keys, bounds, bytes, is_set);
}
void ottla_batch_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                        const uint8_t** is_set) noexcept {
  get_column(batch, &RecordColumns::values, bounds, bytes, is_set);
}
const int64_t* ottla_batch_header_bounds(const ottla_batch* batch) noexcept {
  return get_numbers(batch, &RecordColumns::header_bounds);
}
void ottla_batch_header_names(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                              const uint8_t** is_set) noexcept {
  get_column(batch, &RecordColumns::header_names, bounds, bytes, is_set);
}
void ottla_batch_header_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                               const uint8_t** is_set) noexcept {
  get_column(batch, &RecordColumns::header_values, bounds, bytes, is_set);
}
void ottla_batch_destroy(ottla_batch* batch) noexcept { ottla::capi::destroy(batch, __func__); }
