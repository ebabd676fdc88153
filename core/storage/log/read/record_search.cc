#include "core/storage/log/read/record_search.h"

#include "core/protocol/record/record_iterator.h"

namespace ottla {

void RecordSearch::search(BytesView batches, DecompressionScratch& scratch, const std::atomic<bool>& is_cancelled) {
  while (!batches.empty() && !is_over_) {
    const auto batch = BatchView::first_of(batches);
    if (!batch.ok()) failed_ = Failed::malformed;
    is_over_ = !batch.ok() || is_cancelled || search_batch(*batch, scratch);
    if (batch.ok()) batches = batches.from(batch->size());
  }
}

// Returns true when the search is over.
bool RecordSearch::search_batch(const BatchView& batch, DecompressionScratch& scratch) {
  if (batch.base_offset() >= end_) return true;
  if (batch.last_offset() < start_ || batch.max_timestamp() < timestamp_) return false;
  RecordIterator records(batch, scratch);
  records.limit_record_size(record_size_max_);
  RecordView record;
  while (true) {
    const auto more = records.skim(record);
    if (!more.ok()) {
      failed_ = more.error().kind == BatchErrorKind::uncompressed_too_large ? Failed::exceeds_memory
                : more.error().kind == BatchErrorKind::record_too_large     ? Failed::exceeds_record_size
                                                                            : Failed::malformed;
      return true;
    }
    if (!*more) return false;
    if (record.offset() < start_ || record.timestamp() < timestamp_) continue;
    if (record.offset() < end_) found_ = Found{record.offset(), record.timestamp(), batch.leader_epoch()};
    if (wanted_ == TimestampSearch::first || record.offset() >= end_) return true;
    timestamp_ = record.timestamp() + Duration::from_ms(1);
  }
}

}  // namespace ottla
