#include "capi/src/batch.h"

using ottla::BytesColumn;

namespace {

void get_column(const ottla_batch* batch, BytesColumn ottla::RecordColumns::* column, const int64_t** bounds,
                const uint8_t** bytes, const uint8_t** is_set) {
  static const BytesColumn none;
  const BytesColumn& found = batch == nullptr ? none : batch->columns.*column;
  if (bounds != nullptr) *bounds = found.bounds.data();
  if (bytes != nullptr) *bytes = found.bytes.data();
  if (is_set != nullptr) *is_set = found.is_set.data();
}

}  // namespace

size_t ottla_batch_count(const ottla_batch* batch) noexcept { return batch == nullptr ? 0 : batch->columns.size(); }
const char* ottla_batch_topic(const ottla_batch* batch) noexcept {
  return batch == nullptr ? "" : batch->columns.partition.topic.c_str();
}
int32_t ottla_batch_partition(const ottla_batch* batch) noexcept {
  return batch == nullptr ? -1 : batch->columns.partition.partition.value();
}
int64_t ottla_batch_member_incarnation(const ottla_batch* batch) noexcept {
  return batch == nullptr ? 0 : batch->columns.member_incarnation;
}
const int64_t* ottla_batch_offsets(const ottla_batch* batch) noexcept {
  return batch == nullptr ? nullptr : batch->columns.offsets.data();
}
const int64_t* ottla_batch_timestamps(const ottla_batch* batch) noexcept {
  return batch == nullptr ? nullptr : batch->columns.timestamps.data();
}
const int32_t* ottla_batch_attempts(const ottla_batch* batch) noexcept {
  return batch == nullptr || batch->columns.attempts.empty() ? nullptr : batch->columns.attempts.data();
}
void ottla_batch_keys(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                      const uint8_t** is_set) noexcept {
  get_column(batch, &ottla::RecordColumns::keys, bounds, bytes, is_set);
}
void ottla_batch_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                        const uint8_t** is_set) noexcept {
  get_column(batch, &ottla::RecordColumns::values, bounds, bytes, is_set);
}
const int64_t* ottla_batch_header_bounds(const ottla_batch* batch) noexcept {
  return batch == nullptr ? nullptr : batch->columns.header_bounds.data();
}
void ottla_batch_header_names(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                              const uint8_t** is_set) noexcept {
  get_column(batch, &ottla::RecordColumns::header_names, bounds, bytes, is_set);
}
void ottla_batch_header_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                               const uint8_t** is_set) noexcept {
  get_column(batch, &ottla::RecordColumns::header_values, bounds, bytes, is_set);
}
void ottla_batch_destroy(ottla_batch* batch) noexcept { ottla::capi::destroy(batch, __func__); }
