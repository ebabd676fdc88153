#include "cluster/clients/mirror/cursor.h"

#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"

namespace ottla::mirror {
namespace {

std::string offset_text(Offset offset) { return std::to_string(offset.value()); }

bool has_holes(const BatchView& batch) { return batch.record_count() <= batch.last_offset_delta(); }

}  // namespace

std::map<Offset, uint32_t> record_checksums(const BatchView& batch) {
  thread_local DecompressionScratch scratch;
  std::map<Offset, uint32_t> checksums;
  RecordIterator records(batch, scratch);
  for (RecordView record;;) {
    const auto more = records.next(record);
    if (!more.ok()) throw Error(ErrorCode::malformed, std::string(batch_error_message(more.error().kind)));
    if (!*more) return checksums;
    uint32_t crc = 0;
    const auto add_number = [&](int64_t number) {
      std::array<uint8_t, sizeof(number)> bytes{};
      store_be(bytes.data(), number);
      crc = crc32c_extend(crc, BytesView(bytes));
    };
    add_number(record.timestamp().ms());
    add_number(batch.producer_id().value());
    for (const std::optional<BytesView>& part :
         {record.key(), record.value(), std::optional(record.headers().bytes())}) {
      add_number(part ? std::ssize(*part) : -1);
      crc = crc32c_extend(crc, part.value_or(BytesView()));
    }
    checksums.emplace_hint(checksums.end(), record.offset(), crc);
  }
}

BatchDigest BatchDigest::of(const BatchView& batch) {
  BatchDigest digest{batch.base_offset(), batch.crc()};
  if (const auto records = record_checksums(batch); !records.empty())
    std::tie(digest.last_record, digest.last_record_crc) = *records.rbegin();
  return digest;
}

void SourceCursor::prepare(Read& read) const {
  read.offset = unchecked_ && !is_probing_ ? end_ - 1 : first_;
  read.last_epoch = epoch_;
}

SourceCursor::Step SourceCursor::take(const Read& read, const SourceTopic& topic, Timestamp now) {
  Step step{.first = first_};
  if (read.error == ErrorCode::offset_out_of_range) {
    take_out_of_range(read, step);
  } else if (read.error != ErrorCode::none) {
    step.problem = "cannot read from the source: " + read.why();
  } else if (read.diverges && read.diverges->offset >= end_) {
    // The leader does not know the epoch of the last batch. That is harmless if it has sent this batch itself.
    epoch_ = read.diverges->epoch;
    step.needs_new_cursor = read.leader_epoch != sender_epoch_;
  } else if (read.diverges) {
    step.problem = "the source was truncated to offset " + offset_text(read.diverges->offset) +
                   ", and the copy ends at " + offset_text(end_);
    step.is_final = true;
  } else if (!std::exchange(is_probing_, false)) {
    is_probing_ = unchecked_ && read.high_watermark < end_;
    try {
      take_batches(read, topic, now, step);
    } catch (const Error& error) {
      step.problem = "the source's batch after offset " + offset_text(end_) + " cannot be copied: " + error.what();
    }
  }
  return step;
}

void SourceCursor::take_out_of_range(const Read& read, Step& step) {
  if (read.log_start <= read.offset) {
    // This is not final, because a leader that has been replaced responds in the same way.
    was_beyond_source_ = true;
    step.problem = "the source was truncated: it ends below offset " + offset_text(end_) + ", where the copy ends";
    return;
  }
  if (read.log_start > first_ && completion_.at != kNeverComplete) {
    step.warning = "the source deleted offsets " + offset_text(first_) + " to " + offset_text(read.log_start - 1) +
                   " before they were copied";
  }
  first_ = read.log_start;
  unchecked_.reset();
  is_probing_ = false;
  epoch_ = kNoLeaderEpoch;
}

// `batch` is the source's first one at or after the copy's last offset. Compaction keeps the bounds of a batch.
bool SourceCursor::continues_copy(const BatchView& batch) const {
  if (batch.base_offset() >= end_) return !was_beyond_source_;
  if (batch.base_offset() != unchecked_->base || batch.next_offset() != end_) return false;
  if (batch.crc() == unchecked_->crc) return true;
  const auto records = record_checksums(batch);
  const auto last = records.find(unchecked_->last_record);
  if (last != records.end()) return last->second == unchecked_->last_record_crc;
  return !was_beyond_source_ && (has_holes(batch) || unchecked_->last_record < Offset(0));
}

// Whether the source may have removed tombstones beyond the copy's end, since the copy was complete. Kafka removes them
// in a second pass of its cleaner, and only new records cause that.
bool SourceCursor::may_have_lost_tombstones(const Read& read) const {
  if (read.removed_tombstones_end < Offset(0)) return read.high_watermark != completion_.source_end;
  return read.removed_tombstones_end > end_ && (read.leader_epoch != completion_.leader_epoch ||
                                                read.removed_tombstones_end != completion_.removed_tombstones_end);
}

void SourceCursor::take_batches(const Read& read, const SourceTopic& topic, Timestamp now, Step& step) {
  SourceCursor next = *this;
  size_t skipped_size = 0;
  bool has_gap = false;
  for_each_batch(read.batches, [&](const BatchView& batch) {
    if (!batch.crc_matches()) throw Error(ErrorCode::corrupt_message, "its checksum is wrong");
    const bool is_last_copied = next.unchecked_ && batch.base_offset() < end_;
    step.is_final = (next.unchecked_ && !continues_copy(batch)) || (!is_last_copied && batch.base_offset() < next.end_);
    if (is_last_copied) skipped_size = batch.size();
    if (!is_last_copied) has_gap |= batch.base_offset() > next.first_ || has_holes(batch);
    // The copy was complete until the first batch that it lacks was written.
    if (batch.base_offset() == end_ && batch.max_timestamp() <= now)
      next.completion_.at = std::max(next.completion_.at, batch.max_timestamp());
    next.unchecked_.reset();
    next.first_ = next.end_ = batch.next_offset();
    next.epoch_ = batch.leader_epoch();
    next.sender_epoch_ = read.leader_epoch;
    return !step.is_final;
  });
  if (step.is_final) {
    step.problem =
        "the source was truncated, or is a different log: it differs from the copy before offset " + offset_text(end_);
    return;
  }
  // Kafka before 4.0 may compact the last batches away. A source that has deleted everything has none either.
  const bool is_empty = read.batches.empty() && read.high_watermark > read.offset;
  next.empty_count_ = !is_empty ? 0 : empty_count_ + (read.is_response_empty ? 1 : 0);
  const bool lacks_tail = topic.is_compacted() && !topic.is_ottla && next.empty_count_ >= 3;
  if (lacks_tail || (read.log_start >= read.high_watermark && read.high_watermark >= end_)) {
    has_gap |= lacks_tail && read.high_watermark > end_;
    next.unchecked_.reset();
    next.empty_count_ = 0;
    if (read.high_watermark > next.end_) next.first_ = next.end_ = read.high_watermark, next.epoch_ = kNoLeaderEpoch;
  }
  step.batches = read.batches.slice(skipped_size, read.batches.size() - skipped_size);
  step.may_lack_tombstones = has_gap && topic.is_compacted() && end_ > read.log_start &&
                             now - next.completion_.at > topic.delete_retention() && may_have_lost_tombstones(read);
  if (step.may_lack_tombstones || end_ <= read.log_start || next.end_ >= read.high_watermark)
    next.completion_ = {now, read.high_watermark, read.removed_tombstones_end, read.leader_epoch};
  next.is_checked_ = !next.unchecked_;
  next.was_beyond_source_ &= !next.is_checked_;
  *this = next;
}

}  // namespace ottla::mirror
