#include "core/protocol/record/batch_check.h"

#include <algorithm>

#include "core/protocol/record/record_parser.h"
#include "core/protocol/record/record_window.h"

namespace ottla {
namespace {

using record_parser::ContiguousCursor;
using record_parser::read_fields;
using record_parser::RecordFields;
using record_parser::WindowCursor;

constexpr int32_t kControlKeySizeMin = 4;

// Checks each record against its batch and the rules, and gathers the facts.
class RecordValidator {
 public:
  RecordValidator(const BatchView& batch, const AppendConstraints& rules, bool compacted)
      : observer_(rules.observer),
        base_timestamp_(batch.base_timestamp().ms()),
        earliest_(rules.earliest.ms()),
        latest_(rules.latest.ms()),
        key_size_min_(batch.attributes().control() ? kControlKeySizeMin : (rules.keys_required ? 0 : -1)),
        short_key_(batch.attributes().control() ? BatchErrorKind::control_key_too_short : BatchErrorKind::key_missing),
        last_offset_delta_(batch.last_offset_delta()),
        gaps_allowed_(compacted) {}

  // If false, `kind` says why.
  [[gnu::always_inline]] bool take(const RecordFields& record, const uint8_t* end, BatchErrorKind& kind) {
    const bool in_order = gaps_allowed_
                              ? record.offset_delta >= next_offset_delta_ && record.offset_delta <= last_offset_delta_
                              : record.offset_delta == next_offset_delta_;
    if (!in_order) [[unlikely]] {
      kind = BatchErrorKind::offset_delta_mismatch;
      return false;
    }
    next_offset_delta_ = int64_t{record.offset_delta} + 1;

    int64_t timestamp = 0;
    if (__builtin_add_overflow(base_timestamp_, record.timestamp_delta, &timestamp)) [[unlikely]] {
      kind = BatchErrorKind::timestamp_overflow;
      return false;
    }
    if ((timestamp < earliest_ || timestamp > latest_) && timestamp != Timestamp::none().ms()) [[unlikely]] {
      kind = BatchErrorKind::timestamp_out_of_range;
      return false;
    }
    if (timestamp > max_timestamp_) {
      max_timestamp_ = timestamp;
      max_timestamp_offset_delta_ = record.offset_delta;
    }
    if (record.key_size < key_size_min_) [[unlikely]] {
      kind = short_key_;
      return false;
    }
    if (observer_ != nullptr) [[unlikely]] {
      const RecordFields copy = record;  // so that `record` can stay in registers
      observer_->observe(copy, end);
    }
    return true;
  }

  [[nodiscard]] ValidatedBatchInfo info(const BatchView& batch, size_t records_size) const {
    ValidatedBatchInfo info;
    info.record_count = batch.record_count();
    info.records_size = records_size;
    if (batch.attributes().timestamp_type() == TimestampType::log_append_time) {
      info.max_timestamp = batch.max_timestamp();
      info.max_timestamp_offset_delta = batch.record_count() > 0 ? 0 : -1;
    } else {
      info.max_timestamp = Timestamp::from_ms(max_timestamp_);
      info.max_timestamp_offset_delta = max_timestamp_offset_delta_;
    }
    return info;
  }

 private:
  RecordObserver* observer_;
  int64_t base_timestamp_;
  int64_t earliest_;
  int64_t latest_;
  int64_t next_offset_delta_ = 0;
  int64_t max_timestamp_ = Timestamp::none().ms();
  int32_t max_timestamp_offset_delta_ = -1;
  int32_t key_size_min_;
  BatchErrorKind short_key_;
  int32_t last_offset_delta_;
  bool gaps_allowed_;
};

// Reads a record's length. If it is too short for the record's fields, reading these will find out.
bool read_length(ContiguousCursor& in, int32_t& length, BatchErrorKind& kind) {
  if (!in.varint(length)) {
    kind = in.error() == BatchErrorKind::record_cut_off ? BatchErrorKind::records_missing : in.error();
    return false;
  }
  if (length < 0) {
    kind = BatchErrorKind::negative_size;
    return false;
  }
  return true;
}

Result<ValidatedBatchInfo, BatchError> walk_in_place(const BatchView& batch, RecordValidator validator) {
  const BytesView body = batch.body();
  ContiguousCursor at(body.begin(), body.end());
  BatchErrorKind kind{};
  for (int32_t i = 0; i < batch.record_count(); ++i) {
    int32_t length = 0;
    if (!read_length(at, length, kind)) return Failure(BatchError(kind, i));
    if (length > body.end() - at.position()) return Failure(BatchError(BatchErrorKind::records_missing, i));
    RecordFields record;
    ContiguousCursor in(at.position(), at.position() + length);
    if (!read_fields(in, record)) return Failure(BatchError(in.error(), i));
    if (!validator.take(record, in.position(), kind)) return Failure(BatchError(kind, i));
    at = ContiguousCursor(in.position(), body.end());
  }
  if (!at.at_end()) return Failure(BatchErrorKind::bytes_after_records);
  return validator.info(batch, body.size());
}

Result<ValidatedBatchInfo, BatchError> walk_stream(const BatchView& batch, RecordValidator validator,
                                                   DecompressionScratch& scratch, size_t uncompressed_size_max,
                                                   int32_t record_size_max) {
  RecordWindow window(scratch, batch, uncompressed_size_max);
  // One comparison covers both bounds, so that the limit costs a small record nothing.
  const size_t whole_size_max = std::min(RecordWindow::kSize, static_cast<size_t>(record_size_max));
  BatchErrorKind kind{};
  for (int32_t i = 0; i < batch.record_count(); ++i) {
    if (!window.fill(kVarintMax)) return Failure(BatchError(window.error(), i));
    ContiguousCursor at(window.data(), window.data() + window.size());
    int32_t length = 0;
    if (!read_length(at, length, kind)) return Failure(BatchError(kind, i));
    window.consume(static_cast<size_t>(at.position() - window.data()));

    RecordFields record;
    const uint8_t* end = nullptr;
    const auto size = static_cast<size_t>(length);
    if (size <= whole_size_max) {
      if (!window.fill(size)) return Failure(BatchError(window.error(), i));
      if (window.size() < size) return Failure(BatchError(BatchErrorKind::records_missing, i));
      ContiguousCursor in(window.data(), window.data() + size);
      if (!read_fields(in, record)) return Failure(BatchError(in.error(), i));
      end = in.position();
      window.consume(size);  // the bytes stay until the next fill
    } else {
      if (length > record_size_max) return Failure(BatchError(BatchErrorKind::record_too_large, i));
      WindowCursor in(window, size);
      if (!read_fields(in, record)) return Failure(BatchError(in.error(), i));
    }
    if (!validator.take(record, end, kind)) return Failure(BatchError(kind, i));
  }
  // Only the end of the stream proves that its checksums are right and that nothing follows.
  if (!window.fill(1)) return Failure(window.error());
  if (window.size() > 0) return Failure(BatchErrorKind::bytes_after_records);
  return validator.info(batch, window.total_size());
}

Result<ValidatedBatchInfo, BatchError> walk(const BatchView& batch, const RecordValidator& validator,
                                            DecompressionScratch& scratch, size_t uncompressed_size_max,
                                            int32_t record_size_max = INT32_MAX) {
  if (batch.record_count() == 0 || batch.compression() == CompressionType::none) return walk_in_place(batch, validator);
  return walk_stream(batch, validator, scratch, uncompressed_size_max, record_size_max);
}

// Checks what must hold for every batch, whoever sent it.
std::optional<BatchErrorKind> validate_header(const BatchView& batch) {
  const int64_t base = batch.base_offset().value();
  const int32_t last_delta = batch.last_offset_delta();
  if (batch.record_count() < 0) return BatchErrorKind::record_count_invalid;
  if (last_delta < 0 || batch.record_count() > int64_t{last_delta} + 1)
    return BatchErrorKind::last_offset_delta_mismatch;
  if (base < 0 || base >= std::numeric_limits<int64_t>::max() - last_delta) return BatchErrorKind::offset_out_of_range;
  if (batch.producer_id() < kNoProducer) return BatchErrorKind::producer_id_invalid;
  if (batch.has_producer() && batch.producer_epoch().value() < 0) return BatchErrorKind::producer_epoch_invalid;
  if (batch.attributes().transactional() && !batch.has_producer())
    return BatchErrorKind::transactional_without_producer;
  return std::nullopt;
}

// Checks for what a producer must leave to the broker, or must do before it sends a batch.
std::optional<BatchErrorKind> validate_producer_fields(const BatchView& batch, const AppendConstraints& rules) {
  const BatchAttributes attributes = batch.attributes();
  if (batch.base_offset() != Offset(0)) return BatchErrorKind::base_offset_not_zero;
  if (batch.record_count() <= 0) return BatchErrorKind::record_count_invalid;
  if (batch.record_count() != int64_t{batch.last_offset_delta()} + 1) return BatchErrorKind::last_offset_delta_mismatch;
  if (attributes.control()) return BatchErrorKind::control_from_client;
  if (attributes.timestamp_type() == TimestampType::log_append_time) return BatchErrorKind::log_append_time_from_client;
  if (attributes.has_delete_horizon()) return BatchErrorKind::delete_horizon_from_client;
  if (batch.compression() == CompressionType::zstd && !rules.zstd_allowed) return BatchErrorKind::zstd_not_allowed;
  // The sequence has no meaning without a producer id, and some clients leave a 0 there.
  if (batch.has_producer() && batch.base_sequence().value() < 0) return BatchErrorKind::sequence_invalid;
  return std::nullopt;
}

}  // namespace

void AppendConstraints::bound_timestamps(Timestamp now, int64_t before_max_ms, int64_t after_max_ms) {
  // The subtraction stops at the ends of int64, so an earlier bound can be replaced by an endless one.
  earliest = Timestamp::from_ms(time_detail::subtract(now.ms(), before_max_ms));
  latest = Timestamp::from_ms(time_detail::add(now.ms(), after_max_ms));
}

Result<ValidatedBatchInfo, BatchError> check_append(const BatchView& batch, const AppendConstraints& rules,
                                                    DecompressionScratch& scratch) {
  if (batch.size() > rules.batch_size_max) return Failure(BatchErrorKind::size_too_large);
  if (!batch.crc_matches()) return Failure(BatchErrorKind::crc_mismatch);
  if (const auto kind = validate_producer_fields(batch, rules)) return Failure(*kind);
  if (const auto kind = validate_header(batch)) return Failure(*kind);
  return walk(batch, RecordValidator(batch, rules, /*compacted=*/false), scratch, rules.uncompressed_size_max,
              rules.record_size_max);
}

Result<ValidatedBatchInfo, BatchError> check_stored(const BatchView& batch, DecompressionScratch& scratch,
                                                    size_t uncompressed_size_max) {
  if (!batch.crc_matches()) return Failure(BatchErrorKind::crc_mismatch);
  if (const auto kind = validate_header(batch)) return Failure(*kind);
  return walk(batch, RecordValidator(batch, AppendConstraints(), /*compacted=*/true), scratch, uncompressed_size_max);
}

}  // namespace ottla
