#include "core/protocol/record/batch_error.h"

#include <array>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {
namespace {

struct Row {
  BatchErrorKind kind;
  ErrorCode code;
  std::string_view name;
  std::string_view message;
};

static_assert(limits::kBatchUncompressedSizeMax == 128 << 20, "a message names this limit");

#define OTTLA_BATCH_ERROR(name, code, message) \
  Row { BatchErrorKind::name, ErrorCode::code, #name, message }

// The codes are the ones that Kafka's broker returns for the same bytes. In two cases it returns unknown_server_error
// (an unknown codec, a stream that does not decompress), and in some no error at all. There we use the nearest
// non-retriable code.
constexpr std::array kRows = {
    OTTLA_BATCH_ERROR(truncated, invalid_record, "The bytes end before the batch does."),
    OTTLA_BATCH_ERROR(size_too_small, corrupt_message, "The batch's length is too small to hold its header."),
    OTTLA_BATCH_ERROR(size_too_large, message_too_large, "The batch is too large."),
    OTTLA_BATCH_ERROR(legacy_format, invalid_record,
                      "The bytes are a message set of magic 0 or 1, but only batches of magic "
                      "2 are accepted."),
    OTTLA_BATCH_ERROR(unknown_magic, corrupt_message, "The batch has an unknown magic."),
    OTTLA_BATCH_ERROR(crc_mismatch, corrupt_message, "The batch's checksum does not match its bytes."),
    OTTLA_BATCH_ERROR(unknown_compression, unsupported_compression_type,
                      "The batch names a codec that does not exist."),
    OTTLA_BATCH_ERROR(reserved_attributes, invalid_record, "The batch sets attribute bits that have no meaning."),
    OTTLA_BATCH_ERROR(trailing_bytes, invalid_record,
                      "There are bytes after the batch, but only one batch is accepted."),

    OTTLA_BATCH_ERROR(base_offset_not_zero, invalid_record, "A producer's batch must start at offset 0."),
    OTTLA_BATCH_ERROR(offset_out_of_range, invalid_record, "The batch's offsets are negative or exceed 64 bits."),
    OTTLA_BATCH_ERROR(record_count_invalid, invalid_record, "The batch's record count is impossible."),
    OTTLA_BATCH_ERROR(last_offset_delta_mismatch, invalid_record,
                      "The batch's last offset does not agree with its record "
                      "count."),
    OTTLA_BATCH_ERROR(zstd_not_allowed, unsupported_compression_type, "This version of Produce may not carry zstd."),
    OTTLA_BATCH_ERROR(control_from_client, invalid_record, "A producer may not write control records."),
    OTTLA_BATCH_ERROR(log_append_time_from_client, invalid_timestamp,
                      "A producer may not set the timestamp type to "
                      "LogAppendTime."),
    OTTLA_BATCH_ERROR(delete_horizon_from_client, invalid_record, "A producer may not set a delete horizon."),
    OTTLA_BATCH_ERROR(producer_id_invalid, invalid_record, "The batch's producer id is negative and not -1."),
    OTTLA_BATCH_ERROR(producer_epoch_invalid, invalid_record,
                      "The batch has a producer id but a negative producer epoch."),
    OTTLA_BATCH_ERROR(sequence_invalid, invalid_record, "The batch has a producer id but a negative base sequence."),
    OTTLA_BATCH_ERROR(transactional_without_producer, invalid_record,
                      "The batch is transactional but has no producer id."),

    OTTLA_BATCH_ERROR(compressed_malformed, invalid_record, "The batch's records cannot be decompressed."),
    OTTLA_BATCH_ERROR(
        uncompressed_too_large, message_too_large,
        "The batch's records are larger than 128 MiB once they are decompressed. This limit is not configurable."),
    OTTLA_BATCH_ERROR(record_too_large, invalid_record,
                      "A record is larger than max.decompressed.message.bytes once it is decompressed."),

    OTTLA_BATCH_ERROR(records_missing, invalid_record, "The batch ends before its last record."),
    OTTLA_BATCH_ERROR(bytes_after_records, invalid_record, "There are bytes after the batch's last record."),
    OTTLA_BATCH_ERROR(varint_overflow, invalid_record, "A number in a record exceeds its type."),
    OTTLA_BATCH_ERROR(negative_size, invalid_record, "A size or count in a record is negative."),
    OTTLA_BATCH_ERROR(record_cut_off, invalid_record, "A record's fields need more bytes than the record has."),
    OTTLA_BATCH_ERROR(record_length_mismatch, invalid_record, "A record's length does not agree with its fields."),
    OTTLA_BATCH_ERROR(record_attributes, invalid_record,
                      "A record sets attribute bits, but none of them has a meaning."),
    OTTLA_BATCH_ERROR(offset_delta_mismatch, invalid_record, "A record's offset is out of order."),
    OTTLA_BATCH_ERROR(timestamp_overflow, invalid_timestamp, "A record's timestamp exceeds 64 bits."),
    OTTLA_BATCH_ERROR(timestamp_out_of_range, invalid_timestamp,
                      "A record's timestamp is further from the broker's clock "
                      "than the topic allows."),
    OTTLA_BATCH_ERROR(key_missing, invalid_record, "A record has no key, and the topic is compacted."),
    OTTLA_BATCH_ERROR(control_key_too_short, invalid_record, "A control record's key is too short to name its type."),
    OTTLA_BATCH_ERROR(control_value_too_short, invalid_record, "A control record's value is too short for its type."),
    OTTLA_BATCH_ERROR(control_version_invalid, invalid_record, "A control record's version is negative."),
};
#undef OTTLA_BATCH_ERROR

constexpr bool rows_follow_the_enumeration() {
  for (size_t i = 0; i < kRows.size(); ++i) {
    if (static_cast<size_t>(kRows[i].kind) != i) return false;
  }
  return kRows.size() == kBatchErrorKindCount;
}
static_assert(rows_follow_the_enumeration());

const Row& row(BatchErrorKind kind) {
  const auto index = static_cast<size_t>(kind);
  OTTLA_ASSERT(index < kRows.size(), index);
  return kRows[index];
}

}  // namespace

ErrorCode error_code(BatchErrorKind kind) { return row(kind).code; }
std::string_view batch_error_name(BatchErrorKind kind) { return row(kind).name; }
std::string_view batch_error_message(BatchErrorKind kind) { return row(kind).message; }

}  // namespace ottla
