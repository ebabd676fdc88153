#include "core/protocol/record/record_iterator.h"

#include <algorithm>
#include <utility>

namespace ottla {

using record_parser::ContiguousCursor;

void HeadersView::Iterator::decode() {
  if (left_ == 0) return;
  ContiguousCursor in(rest_.begin(), rest_.end());
  int32_t key_size = 0;
  int32_t value_size = 0;
  bool good = in.varint(key_size);
  header_.key = BytesView(in.position(), static_cast<size_t>(key_size));
  good = good && in.skip(key_size) && in.varint(value_size);
  header_.value.reset();
  if (value_size >= 0) header_.value = BytesView(in.position(), static_cast<size_t>(value_size));
  good = good && in.skip(std::max(value_size, 0));
  OTTLA_ASSERT(good, left_);
  rest_ = rest_.from(static_cast<size_t>(in.position() - rest_.begin()));
}

RecordIterator::RecordIterator(const BatchView& batch, DecompressionScratch& scratch, size_t uncompressed_size_max)
    : batch_(batch), rest_(batch.body()) {
  // A batch without records has no compressed stream, whatever codec its attributes name. (Kafka's compaction and ours
  // name none in a batch that they emptied; other brokers may keep the old one.)
  if (batch.compression() != CompressionType::none && batch.record_count() > 0) {
    window_.emplace(scratch, batch, uncompressed_size_max);
  }
}

Result<bool, BatchError> RecordIterator::next(RecordView& out) {
  if (index_ >= batch_.record_count()) return false;
  size_t length_size = 0;
  OTTLA_TRY(const BytesView body, next_body(length_size));

  ContiguousCursor in(body.begin(), body.end());
  if (!read_fields(in, out.fields_)) return Failure(BatchError(in.error(), index_));
  out.size_ = length_size + body.size();
  out.headers_ = BytesView(out.fields_.headers, static_cast<size_t>(body.end() - out.fields_.headers));
  return finish(out);
}

Result<bool, BatchError> RecordIterator::skim(RecordView& out) {
  if (!window_.has_value() || index_ >= batch_.record_count()) return next(out);
  window_->consume(std::exchange(pending_, 0));
  if (!window_->fill(kVarintMax)) return Failure(BatchError(window_->error(), index_));
  const Varint<int32_t> length = read_varint(window_->data(), window_->size());
  if (length.used == 0 || length.value < static_cast<int32_t>(RecordWindow::kSize)) return next(out);
  if (length.value > record_size_max_) return Failure(BatchError(BatchErrorKind::record_too_large, index_));
  window_->consume(length.used);
  record_parser::WindowCursor in(*window_, static_cast<size_t>(length.value));
  if (!read_fields(in, out.fields_)) return Failure(BatchError(in.error(), index_));
  return finish(out);
}

[[gnu::always_inline]] inline Result<bool, BatchError> RecordIterator::finish(RecordView& out) {
  out.offset_ = batch_.offset_at(out.fields_.offset_delta);
  const Sequence base = batch_.base_sequence();
  out.sequence_ = base.value() < 0 ? kNoSequence : sequence_after(base, out.fields_.offset_delta);
  int64_t timestamp = 0;
  if (__builtin_add_overflow(batch_.base_timestamp().ms(), out.fields_.timestamp_delta, &timestamp)) {
    return Failure(BatchError(BatchErrorKind::timestamp_overflow, index_));
  }
  out.create_timestamp_ = Timestamp::from_ms(timestamp);
  const bool stamped = batch_.attributes().timestamp_type() == TimestampType::log_append_time;
  out.timestamp_ = stamped ? batch_.max_timestamp() : out.create_timestamp_;
  ++index_;
  return true;
}

Result<BytesView, BatchError> RecordIterator::next_body(size_t& length_size) {
  if (window_.has_value()) {
    window_->consume(std::exchange(pending_, 0));
    if (!window_->fill(kVarintMax)) return Failure(BatchError(window_->error(), index_));
    rest_ = BytesView(window_->data(), window_->size());
  }
  ContiguousCursor at(rest_.begin(), rest_.end());
  int32_t length = 0;
  if (!at.varint(length)) {
    const bool cut_off = at.error() == BatchErrorKind::record_cut_off;
    return Failure(BatchError(cut_off ? BatchErrorKind::records_missing : at.error(), index_));
  }
  if (length < 0) return Failure(BatchError(BatchErrorKind::negative_size, index_));
  const auto size = static_cast<size_t>(length);
  length_size = static_cast<size_t>(at.position() - rest_.begin());
  if (window_.has_value()) {
    if (length > record_size_max_) return Failure(BatchError(BatchErrorKind::record_too_large, index_));
    if (!window_->fill_growing(length_size + size)) return Failure(BatchError(window_->error(), index_));
    rest_ = BytesView(window_->data(), window_->size());
    pending_ = length_size + size;
  }
  if (rest_.size() - length_size < size) return Failure(BatchError(BatchErrorKind::records_missing, index_));
  const BytesView body = rest_.slice(length_size, size);
  rest_ = rest_.from(length_size + size);
  return body;
}

}  // namespace ottla
