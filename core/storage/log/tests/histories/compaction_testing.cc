#include "core/storage/log/tests/histories/compaction_testing.h"

#include <algorithm>

#include "core/protocol/record/record_iterator.h"

namespace ottla::log_testing {

namespace {

constexpr Offset kNowhere{-1};
// A batch's timestamp may be this much later than its append (HistoryRun::draw_batch).
constexpr int64_t kStampedAheadMs = 50;

struct StoredRecord {
  Offset offset;
  std::string text;
};

// None when the records cannot be read.
std::optional<std::vector<StoredRecord>> records_of(const BatchView& batch) {
  std::vector<StoredRecord> all;
  DecompressionScratch scratch;
  RecordIterator records(batch, scratch);
  RecordView record;
  while (true) {
    const auto more = records.next(record);
    if (!more.ok()) return std::nullopt;
    if (!*more) return all;
    std::string text = std::to_string(record.timestamp().ms()) + " ";
    if (record.has_key()) text += record.key()->text();
    text += record.has_value() ? "=" : "-";
    if (record.has_value()) text += record.value()->text();
    all.push_back({record.offset(), std::move(text)});
  }
}

}  // namespace

CompactionOracle::CompactionOracle(const LogModel& model, const LogSettings& settings, Timestamp now)
    : compacts_(settings.compacts && model.compacted_below > Offset(0)),
      below_(model.compacted_below),
      log_start_(std::max(model.log_start, model.highest_log_start)),
      retention_ms_(settings.delete_retention_ms),
      now_(now) {
  newest_.fill(kNowhere);
  newest_present_.fill(kNowhere);
  if (!compacts_) return;
  std::map<ProducerId, std::vector<Offset>> open;
  for (const ModelBatch& batch : model.batches) {
    if (batch.ends != ModelBatch::MarkerType::nothing) {
      for (const Offset base : open[batch.producer]) {
        if (batch.ends == ModelBatch::MarkerType::aborted) {
          aborted_[base] = true;
        } else {
          aborted_.erase(base);
        }
      }
      open[batch.producer].clear();
    } else if (batch.transactional) {
      open[batch.producer].push_back(batch.base);
      aborted_[batch.base] = false;
    }
  }
  for (const ModelBatch& batch : model.batches) {
    if (batch.last >= below_) break;
    if (aborted_.contains(batch.base)) continue;
    for (size_t index = 0; index < batch.records.size(); ++index) {
      newest_[batch.records[index].key] = batch.base + static_cast<int64_t>(index);
    }
  }
}

bool CompactionOracle::is_due(Timestamp written) const {
  return now_.ms() - written.ms() + kStampedAheadMs >= retention_ms_;
}

bool CompactionOracle::operator()(const ModelBatch& batch, size_t record) const {
  if (const auto found = aborted_.find(batch.base); found != aborted_.end()) return found->second;
  const ModelRecord& written = batch.records[record];
  if (newest_[written.key] > batch.base + static_cast<int64_t>(record)) return true;
  return written.tombstone && is_due(batch.first_timestamp);
}

bool CompactionOracle::operator()(const ModelBatch& batch) const {
  if (!in_reach(batch)) return false;
  if (batch.ends != ModelBatch::MarkerType::nothing) return is_due(batch.first_timestamp);
  for (size_t record = 0; record < batch.records.size(); ++record) {
    if (!(*this)(batch, record)) return false;
  }
  return true;
}

std::string CompactionOracle::why_not(const ModelBatch& batch, size_t record) const {
  if (batch.ends != ModelBatch::MarkerType::nothing) return ", a marker whose retention is not over";
  if (aborted_.contains(batch.base)) return ", of an open transaction";
  const ModelRecord& written = batch.records[record];
  return (written.tombstone ? ", a tombstone, the newest of key " : ", the newest of key ") +
         std::to_string(written.key);
}

std::string CompactionOracle::compare(const ModelBatch& written, const BatchView& stored,
                                      std::vector<size_t>& left) const {
  left.clear();
  const std::string at = " at " + std::to_string(written.base.value());
  if (!in_reach(written)) return "wrong bytes are read" + at;
  if (stored.base_offset() != written.base || stored.last_offset() != written.last ||
      stored.leader_epoch() != written.epoch || !stored.crc_matches()) {
    return "compaction changed the batch" + at;
  }
  const bool is_marker = written.ends != ModelBatch::MarkerType::nothing;
  const auto now = records_of(stored);
  const auto before = records_of(BatchView::only(BytesView::of(written.bytes)).value());
  OTTLA_ASSERT(before.has_value());
  if (!now.has_value()) return "compaction left a batch that cannot be read" + at;
  // If compaction removes the last batch of a segment, an empty batch without a producer takes its place.
  const bool placeholder = !stored.has_producer() && now->empty();
  if (!placeholder && (stored.producer_id() != written.producer || stored.producer_epoch() != written.producer_epoch ||
                       (!is_marker && stored.last_sequence() != written.last_sequence) ||
                       stored.attributes().transactional() != (written.transactional || is_marker) ||
                       stored.attributes().control() != is_marker)) {
    return "compaction changed the producer of the batch" + at;
  }
  auto next = now->begin();
  for (size_t record = 0; record < before->size(); ++record) {
    const StoredRecord& original = (*before)[record];
    if (next != now->end() && next->offset == original.offset) {
      if (next->text != original.text)
        return "compaction changed the record at " + std::to_string(original.offset.value());
      left.push_back(record);
      ++next;
    } else if (is_marker ? !is_due(written.first_timestamp) : !(*this)(written, record)) {
      return "compaction removed the record at " + std::to_string(original.offset.value()) + why_not(written, record);
    }
  }
  return next == now->end() ? "" : "compaction made up a record" + at;
}

void CompactionOracle::there(const ModelBatch& written, const std::vector<size_t>& left) {
  // A crash may bring back records below a raised log start. They were deleted already, so no tombstone has to hide
  // them.
  if (!in_reach(written) || aborted_.contains(written.base) || written.base < log_start_) return;
  for (const size_t record : left) {
    if (written.ends != ModelBatch::MarkerType::nothing) continue;
    newest_present_[written.records[record].key] = written.base + static_cast<int64_t>(record);
  }
}

// Each record was checked before: the newest one of its key is there, or it was a tombstone.
std::string CompactionOracle::resurrected() const {
  for (size_t key = 0; key < newest_.size(); ++key) {
    if (newest_present_[key] == kNowhere || newest_present_[key] == newest_[key]) continue;
    return "of key " + std::to_string(key) + " the record at " + std::to_string(newest_[key].value()) +
           " is gone, and an older one is there, at " + std::to_string(newest_present_[key].value());
  }
  return "";
}

}  // namespace ottla::log_testing
