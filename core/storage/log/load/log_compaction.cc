#include "core/storage/log/load/log_compaction.h"

#include <utility>

#include "core/storage/log/load/change_job.h"
#include "core/storage/log/log.h"

namespace ottla {

std::shared_ptr<const std::atomic<bool>> LogCompaction::begin_pass() {
  OTTLA_ASSERT(!is_replacing());
  for (const auto& segment : log_.segments.closed()) segment->expect_disk_read();
  return is_cancelled_ = std::make_shared<std::atomic<bool>>(false);
}

void LogCompaction::end_pass() {
  is_cancelled_.reset();
  log_.loader.advance();
}

LogResult<> LogCompaction::replace_segments(uint64_t generation, Offset end, LoadedSegment compacted,
                                            Offset removed_tombstones_end) {
  OTTLA_TRY_DONE(log_.check_ready());
  const Segment* first = log_.segments.find(compacted.content.base());
  // Retention may have taken the first segment meanwhile.
  if (generation != log_.generation() || first == nullptr) return Failure(LogError::not_ready);
  OTTLA_ASSERT(log_.segments.find(end) != nullptr && first->base() < end && compacted.content.end() <= end,
               first->base(), end);
  compacted.snapshot_crc = first->snapshot_crc;
  replacements_.push_back({.segment = std::make_unique<Segment>(std::move(compacted)),
                           .end = end,
                           .removed_tombstones_end = removed_tombstones_end});
  log_.loader.advance();
  return {};
}

Offset LogCompaction::compacted_end() const { return log_.manifest().status.compacted_end; }

void LogCompaction::set_compacted_end(Offset end) {
  OTTLA_ASSERT(log_.state() == LogState::ready && end <= log_.durability.flushed_end(), text(log_.state()), end);
  if (is_replacing() && !replacements_.back().is_done) {
    replacements_.back().compacted_end = end;
    return;
  }
  JournalRecord& record = log_.durability.begin_record(RecordKind::status);
  record.status.compacted_end = end;
  log_.durability.append_record(record, Urgency::later);
}

void LogCompaction::announce_replacement() {
  const Replacement& next = replacements_.front();
  JournalRecord& record = log_.durability.begin_record(RecordKind::replace);
  record.status.intent = Intent::replace;
  record.status.replaced = next.segment->base();
  ++record.status.change_count;
  record.segments = {next.segment->entry(), SegmentEntry::empty(next.end, log_.segments.find(next.end)->snapshot_crc)};
  log_.durability.append_record(record, Urgency::now);
  host_.flush_journal(log_);
}

std::unique_ptr<Job> LogCompaction::apply_replacement() {
  Replacement& next = replacements_.front();
  const LogManifest& manifest = log_.manifest();
  const Offset base = next.segment->base();
  OTTLA_ASSERT(manifest.status.intent == Intent::replace && manifest.status.replaced == base, base);
  const std::string path = log_.segments.path_of(*next.segment);
  // The kernel frees a file's pages and blocks when its last name and descriptor are gone. For a full segment that takes
  // a tenth of a second, so the job gets the last descriptor.
  FilePtr overwritten = host_.disk.open(path, Access::read).value_or(nullptr);
  if (const auto renamed = host_.disk.rename(path + std::string(kCleanedSuffix), path); !renamed.ok()) {
    log_.go_offline(describe(renamed.error(), path));
    return nullptr;
  }
  std::vector<Offset> originals = log_.segments.replace(std::move(next.segment), next.end);
  if (next.removed_tombstones_end > base) tombstones_removed_below(next.removed_tombstones_end);
  // The job needs only the end of the log. A pass replaces thousands of segments, and must not copy all for each.
  LogManifest end_only;
  end_only.partition = manifest.partition;
  end_only.topic_id = manifest.topic_id;
  end_only.status = manifest.status;
  end_only.segments = {manifest.segments.back()};
  return std::make_unique<ChangeJob>(host_.disk, host_.marks, std::move(end_only), std::move(originals),
                                     std::move(overwritten));
}

Offset LogCompaction::on_replaced() {
  replacements_.front().is_done = true;
  return std::max(compacted_end(), replacements_.front().compacted_end);
}

void LogCompaction::finish_replacement() {
  OTTLA_ASSERT(log_.manifest().status.intent == Intent::none && replacements_.front().segment == nullptr);
  replacements_.erase(replacements_.begin());
  host_.notify_changed(log_);
}

void LogCompaction::reset_removed_tombstones_end() {
  const bool may_be_compacted = log_.settings().compacts && log_.segments.count() > 1;
  removed_tombstones_end_ = may_be_compacted ? log_.segments.active().base() : Offset(0);
}

}  // namespace ottla
