#include "capi/src/batch.h"

using ottla::BytesColumn;

namespace {

void tell(const ottla_batch* batch, BytesColumn ottla::RecordColumns::*column, const int64_t** bounds,
          const uint8_t** bytes, const uint8_t** is_set) {
  static const BytesColumn none;
  const BytesColumn& told = batch == nullptr ? none : batch->columns.*column;
  if (bounds != nullptr) *bounds = told.bounds.data();
  if (bytes != nullptr) *bytes = told.bytes.data();
  if (is_set != nullptr) *is_set = told.is_set.data();
}

}  // namespace

size_t ottla_batch_count(const ottla_batch* batch) noexcept { return batch == nullptr ? 0 : batch->columns.size(); }
const char* ottla_batch_topic(const ottla_batch* batch) noexcept {
  return batch == nullptr ? "" : batch->columns.partition.topic.c_str();
}
int32_t ottla_batch_partition(const ottla_batch* batch) noexcept {
  return batch == nullptr ? -1 : batch->columns.partition.partition.value();
}
int64_t ottla_batch_member_incarnation(const ottla_batch* batch) noexcept { return batch == nullptr ? 0 : batch->columns.stay; }
const int64_t* ottla_batch_offsets(const ottla_batch* batch) noexcept {
  return batch == nullptr ? nullptr : batch->columns.offsets.data();
}
const int64_t* ottla_batch_timestamps(const ottla_batch* batch) noexcept {
  return batch == nullptr ? nullptr : batch->columns.timestamps.data();
}
void ottla_batch_keys(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                      const uint8_t** is_set) noexcept {
  tell(batch, &ottla::RecordColumns::keys, bounds, bytes, is_set);
}
void ottla_batch_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                        const uint8_t** is_set) noexcept {
  tell(batch, &ottla::RecordColumns::values, bounds, bytes, is_set);
}
const int64_t* ottla_batch_header_bounds(const ottla_batch* batch) noexcept {
  return batch == nullptr ? nullptr : batch->columns.header_bounds.data();
}
void ottla_batch_header_names(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                              const uint8_t** is_set) noexcept {
  tell(batch, &ottla::RecordColumns::header_names, bounds, bytes, is_set);
}
void ottla_batch_header_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                               const uint8_t** is_set) noexcept {
  tell(batch, &ottla::RecordColumns::header_values, bounds, bytes, is_set);
}
void ottla_batch_destroy(ottla_batch* batch) noexcept { ottla::capi::destroy(batch, __func__); }
