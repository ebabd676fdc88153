#include "core/storage/cleanup/batch_filter.h"

#include <algorithm>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla {

Result<BatchFilter::Outcome, BatchError> BatchFilter::apply(const BatchView& batch, size_t size_max, BytesBuffer& out) {
  ++counts_.batches_read;
  const bool control = batch.attributes().control();
  const bool mapped = batch.last_offset() < rules_.mapped_end;
  const std::optional<Timestamp> old_horizon = batch.delete_horizon();
  bool discards = false;              // all records are removed
  bool needs_delete_horizon = false;  // a later pass will remove something in the batch
  std::optional<AbortedTransaction> still_aborted;
  if (control) {
    OTTLA_TRY(const auto type, control_type(batch));
    const CompactionTransactions::Marker marker = transactions_.on_control_batch(batch, type);
    still_aborted = marker.still_aborted;
    const bool due = !type.has_value() || (old_horizon.has_value() && rules_.now + added_age(batch) >= *old_horizon);
    discards = marker.discardable && due && batch.last_offset() < rules_.read_from;
    needs_delete_horizon = marker.discardable && !due;
    if (discards) forget(batch.last_offset());
  } else {
    discards = transactions_.on_data_batch(batch);
  }

  Outcome outcome;
  if (!mapped) {
    outcome = copy_unchanged(batch, out);
  } else if (discards) {
    counts_.records_read += static_cast<uint64_t>(std::max(batch.record_count(), 0));
    if (batch.record_count() > 0) marks_.hit(control ? Mark::marker_dropped : Mark::aborted_data_removed);
    outcome.kept = drop_records(batch, out);
  } else {
    OTTLA_TRY(const RecordScan found, scan_records(batch));
    needs_delete_horizon = (needs_delete_horizon || found.has_tombstone) && !old_horizon.has_value();
    if (found.has_tombstone) marks_.hit(Mark::tombstone_kept);
    counts_.has_kept_tombstones |= found.has_tombstone;
    std::optional<Timestamp> horizon = old_horizon;
    int64_t difference = 0;
    if (needs_delete_horizon) {
      const Timestamp at = new_delete_horizon(batch);
      // The horizon takes the place of the base timestamp. If a record's timestamp is too far from it, there is none.
      if (__builtin_sub_overflow(found.earliest.ms(), at.ms(), &difference)) {
        needs_delete_horizon = false;
      } else {
        horizon = at;
      }
    }
    const bool all_retained = found.kept == batch.record_count();
    // A base timestamp that is far away makes the difference in every record longer.
    const size_t grown = found.uncompressed_size + static_cast<size_t>(found.kept) * 16;
    const bool fits = grown <= limits::kBatchSizeMax - limits::kBatchSizeMax / 16;
    if (found.kept == 0) {
      outcome.kept = drop_records(batch, out);
    } else if ((all_retained && !needs_delete_horizon) || !fits) {
      outcome = copy_unchanged(batch, out);
    } else {
      const size_t before = out.size();
      OTTLA_TRY(outcome.kept, rebuild(batch, horizon, out));
      if (outcome.kept.size() > std::max(batch.size(), size_max)) {
        out.resize(before);
        outcome = copy_unchanged(batch, out);
      } else {
        counts_.records_kept += static_cast<uint64_t>(found.kept);
      }
    }
  }
  if (!outcome.kept.empty()) outcome.still_aborted = still_aborted;
  if (outcome.verbatim) {
    counts_.records_kept += static_cast<uint64_t>(std::max(batch.record_count(), 0));
    ++counts_.batches_verbatim;
  }
  return outcome;
}

Result<std::optional<ControlRecordType>, BatchErrorKind> BatchFilter::control_type(const BatchView& batch) {
  RecordIterator records(batch, scratch_);
  RecordView record;
  const auto more = records.next(record);
  if (!more.ok()) return Failure(more.error().kind);
  if (!*more) return std::optional<ControlRecordType>();
  if (!record.has_key()) return Failure(BatchErrorKind::control_key_too_short);
  OTTLA_TRY(const ControlRecordType type, read_control_key(*record.key()));
  return std::optional<ControlRecordType>(type);
}

Result<BatchFilter::RecordScan, BatchError> BatchFilter::scan_records(const BatchView& batch) {
  RecordScan found;
  kept_.clear();
  RecordIterator records(batch, scratch_);
  records.limit_record_size(rules_.record_size_max);
  RecordView record;
  for (;;) {
    OTTLA_TRY(const bool more, records.next(record));
    if (!more) break;
    ++counts_.records_read;
    const bool stays = batch.attributes().control() || should_retain(batch, record);
    kept_.push_back(stays);
    if (!stays) continue;
    if (found.kept == 0 || record.create_timestamp() < found.earliest) found.earliest = record.create_timestamp();
    ++found.kept;
    found.uncompressed_size += record.size();
    if (!record.has_value() && !batch.attributes().control()) found.has_tombstone = true;
  }
  found.uncompressed_size += batch_format::kHeaderSize;
  return found;
}

// If a test has aged the batch, this pass stands for the earliest one that could have run in the skipped time.
Timestamp BatchFilter::new_delete_horizon(const BatchView& batch) const {
  const Duration lag = Duration::from_ms(rules_.min_compaction_lag_ms);
  const bool has_waited = lag > Duration() && added_age(batch) > Duration();
  const Timestamp first_pass = has_waited ? std::max(rules_.now, batch.max_timestamp() + lag) : rules_.now;
  return first_pass + Duration::from_ms(rules_.delete_retention_ms);
}

// The newest record of a key stays, unless it is a tombstone whose horizon has passed. So does a record whose key did
// not fit into the map. A record without a key is older than the topic's compaction. No newer record can supersede it,
// so it is removed, as in Kafka.
bool BatchFilter::should_retain(const BatchView& batch, const RecordView& record) {
  if (!record.has_key()) return false;
  const std::optional<Offset> newest = keys_.find(*record.key());
  if (newest.has_value() && record.offset() < *newest) return false;
  if (record.has_value()) return true;
  const std::optional<Timestamp> horizon = batch.delete_horizon();
  const bool due = horizon.has_value() && rules_.now + added_age(batch) >= *horizon;
  if (!due || record.offset() >= rules_.read_from) return true;
  marks_.hit(Mark::tombstone_dropped);
  forget(record.offset());
  return false;
}

bool BatchFilter::is_last_of_producer(const BatchView& batch) const {
  if (!batch.has_producer()) return false;
  const LastRecordOfProducer* last = producers_.find(batch.producer_id());
  if (last == nullptr) return false;
  if (last->last_unknown) return !batch.attributes().control();
  const bool is_in_window = last->window_start >= Offset(0) && batch.last_offset() >= last->window_start;
  if (is_in_window && !batch.attributes().transactional()) return true;
  if (last->last_offset >= Offset(0)) return batch.last_offset() == last->last_offset;
  return batch.attributes().control() && batch.producer_epoch() == last->epoch;
}

Result<BytesView, BatchError> BatchFilter::rebuild(const BatchView& batch, std::optional<Timestamp> horizon,
                                                   BytesBuffer& out) {
  const BatchAttributes attributes = batch.attributes();
  BatchOptions options;
  options.base_offset = batch.base_offset();
  options.leader_epoch = batch.leader_epoch();
  options.compression = batch.compression();
  options.producer_id = batch.producer_id();
  options.producer_epoch = batch.producer_epoch();
  options.base_sequence = batch.base_sequence();
  options.transactional = attributes.transactional();
  options.control = attributes.control();
  if (attributes.timestamp_type() == TimestampType::log_append_time) options.log_append_time = batch.max_timestamp();
  options.delete_horizon = horizon;
  options.base_timestamp = batch.base_timestamp();
  builder_.start(options, out);
  RecordIterator records(batch, scratch_);
  RecordView record;
  for (const bool stays : kept_) {
    const auto more = records.next(record);
    if (!more.ok() || !*more) {
      builder_.abandon();
      return Failure(more.ok() ? BatchError(BatchErrorKind::records_missing) : more.error());
    }
    if (stays) builder_.append_copy(record);
  }
  builder_.reserve_last_offset(batch.last_offset());
  return builder_.finish();
}

BatchFilter::Outcome BatchFilter::copy_unchanged(const BatchView& batch, BytesBuffer& out) {
  const size_t start = out.size();
  out.append(batch.bytes());
  return {.kept = out.view().from(start), .still_aborted = std::nullopt, .verbatim = true};
}

BytesView BatchFilter::drop_records(const BatchView& batch, BytesBuffer& out) {
  const size_t start = out.size();
  if (is_last_of_producer(batch)) {
    marks_.hit(Mark::empty_batch_kept);
    append_emptied_batch(batch, out);
  }
  return out.view().from(start);
}

BytesView append_placeholder(BytesView header, BytesBuffer& out) {
  const size_t start = out.size();
  std::copy_n(header.data(), batch_format::kHeaderSize, out.extend(batch_format::kHeaderSize));
  uint8_t* to = out.data() + start;
  store_be(to + batch_format::kLength, static_cast<int32_t>(batch_format::kHeaderSize - batch_format::kLengthEnd));
  store_be(to + batch_format::kAttributes,
           static_cast<uint16_t>(load_be<uint16_t>(header.data() + batch_format::kAttributes) &
                                 BatchAttributes::kLogAppendTime));
  store_be(to + batch_format::kBaseTimestamp, Timestamp::none().ms());
  store_be(to + batch_format::kProducerId, kNoProducer.value());
  store_be(to + batch_format::kProducerEpoch, kNoProducerEpoch.value());
  store_be(to + batch_format::kBaseSequence, kNoSequence.value());
  store_be(to + batch_format::kRecordCount, int32_t{0});
  store_be(to + batch_format::kCrc, crc32c(BytesView(to, batch_format::kHeaderSize).from(batch_format::kAttributes)));
  return out.view().from(start);
}

}  // namespace ottla
