// The reasons to reject a batch. Each error is a row of one table: its name, the Kafka error that the producer gets,
// and a message for people (in ProduceResponse's error_message, logs and `ottla log dump`).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "core/foundation/model/errors.h"

namespace ottla {

enum class BatchErrorKind : uint8_t {
  // the frame of the batch
  truncated,
  size_too_small,
  size_too_large,
  legacy_format,
  unknown_magic,
  crc_mismatch,
  unknown_compression,
  reserved_attributes,
  trailing_bytes,
  // what the header claims
  base_offset_not_zero,
  offset_out_of_range,
  record_count_invalid,
  last_offset_delta_mismatch,
  zstd_not_allowed,
  control_from_client,
  log_append_time_from_client,
  delete_horizon_from_client,
  producer_id_invalid,
  producer_epoch_invalid,
  sequence_invalid,
  transactional_without_producer,
  // the compressed stream
  compressed_malformed,
  uncompressed_too_large,
  record_too_large,
  // the records
  records_missing,
  bytes_after_records,
  varint_overflow,
  negative_size,
  record_cut_off,
  record_length_mismatch,
  record_attributes,
  offset_delta_mismatch,
  timestamp_overflow,
  timestamp_out_of_range,
  key_missing,
  control_key_too_short,
  control_value_too_short,
  control_version_invalid,
};
inline constexpr size_t kBatchErrorKindCount = static_cast<size_t>(BatchErrorKind::control_version_invalid) + 1;

struct BatchError {
  BatchErrorKind kind;
  int32_t record_index = -1;  // the record that has the error, counted from 0; -1: not a record's

  // NOLINTNEXTLINE(google-explicit-constructor): implicit on purpose
  constexpr BatchError(BatchErrorKind why, int32_t record = -1) : kind(why), record_index(record) {}

  friend constexpr bool operator==(const BatchError&, const BatchError&) = default;
};

// Never `none` and never unknown_server_error. Only corrupt_message is retriable: the bytes may have been damaged on
// their way. With any other error, the producer would send the same wrong bytes again.
ErrorCode error_code(BatchErrorKind kind);
std::string_view batch_error_name(BatchErrorKind kind);     // "crc_mismatch"
std::string_view batch_error_message(BatchErrorKind kind);  // "The batch's checksum does not match its bytes."

}  // namespace ottla
