// The records that a Log writes to the journal, and the rounds that make its batches durable.
#include <algorithm>
#include <utility>

#include "core/storage/log/load/partition_directory.h"
#include "core/storage/log/log.h"

namespace ottla {

LogStatus Log::status() const {
  LogStatus status = manifest_.status;
  status.log_start = log_start_;
  status.high_watermark = last_high_watermark();
  return status;
}

JournalRecord& Log::begin_record(RecordKind kind) {
  // While the log loads, or after it has failed, the manifest may be ahead of memory.
  return host_.journal.begin_record(kind, manifest_.id, state_ == LogState::ready ? status() : manifest_.status);
}

void Log::append_record(const JournalRecord& record, Urgency urgency) {
  host_.journal.append(record, manifest_, urgency);
  if (urgency == Urgency::now) await_frame();
}

void Log::append_manifest(RecordKind kind) {
  host_.journal.append_manifest(kind, manifest_, Urgency::now);
  await_frame();
}

void Log::await_frame() {
  awaited_frame_ =
      host_.journal.await({.log = number_, .log_start = manifest_.status.log_start, .end = manifest_.end()});
}

void Log::journaled(const JournalWaiter& durable) {
  if (deletions_.confirm(host_.journal.durable_frame())) host_.on_deletion_scheduled(*this, deletions_.due());
  // A log is ready only when the frames of its load are durable, so these values are not from before a truncation.
  if (state_ == LogState::ready) {
    OTTLA_ASSERT(durable.log_start >= sync_.log_start, durable.log_start, sync_.log_start);
    if (std::exchange(sync_.log_start, durable.log_start) != durable.log_start) host_.notify_changed(*this);
    advance_synced_end(durable.end);
    assert_invariants();
  }
  advance();
}

void Log::advance_synced_end(Offset end) {
  if (end <= sync_.end) return;
  sync_.end = end;
  sync_.batches.release(end);
  host_.notify_changed(*this);
}

Urgency Log::lazy_urgency() const {
  return settings_->persisted && !is_metadata_log() ? Urgency::soon : Urgency::later;
}

void Log::defer_status() {
  if (!std::exchange(sync_.is_status_deferred, true)) host_.journal.defer(number_, lazy_urgency());
}

void Log::append_deferred_status() {
  sync_.is_status_deferred = false;
  if (state_ == LogState::ready && status() != manifest_.status)
    append_record(begin_record(RecordKind::status), lazy_urgency());
}

void Log::advance_high_watermark(Offset high_watermark) {
  high_watermark_ = high_watermark;
  producers_.remove_replicated_transactions(high_watermark);
  defer_status();
}

void Log::set_complete() {
  if (!manifest_.status.may_lack_records || state_ != LogState::ready) return;
  JournalRecord& record = begin_record(RecordKind::status);
  record.status.may_lack_records = false;
  append_record(record, Urgency::soon);
}

LogManifest Log::live_manifest() const {
  LogManifest manifest = manifest_;
  manifest.status = status();
  manifest.segments.clear();
  for (const auto& segment : segments_) manifest.segments.push_back(segment->entry());
  manifest.epochs = epochs_;
  return manifest;
}

bool Log::is_settled() const {
  return state_ == LogState::ready && !dirty() && !has_running_jobs() && replacements_.empty() &&
         manifest_.end() == log_end_;
}

void Log::append_to_checkpoint(bool is_shutdown) {
  const bool is_closed = is_shutdown && (is_settled() || (state_ == LogState::dormant && is_exact_));
  if (is_closed && state_ == LogState::ready) manifest_ = live_manifest();
  OTTLA_ASSERT(!is_closed || (manifest_.copies.empty() && manifest_.status.intent == Intent::none), directory());
  manifest_.status.is_closed = is_closed;
  host_.journal.append_to_checkpoint(manifest_);
  manifest_.status.is_closed = false;
}

// --- Copies in the journal

size_t Log::last_listed_segment() const {
  size_t index = segments_.size() - 1;
  while (index > 0 && segments_[index]->base() > manifest_.segments.back().base) --index;
  OTTLA_ASSERT(segments_[index]->base() == manifest_.segments.back().base, segments_[index]->base());
  return index;
}

int64_t Log::unlisted_size() const {
  int64_t size = -manifest_.segments.back().size;
  for (size_t index = last_listed_segment(); index < segments_.size(); ++index) size += segments_[index]->size();
  OTTLA_ASSERT(size >= 0, size);
  return size;
}

void Log::add_epochs(JournalRecord& record) const {
  if (record.segments.empty()) return;
  const auto& lines = epochs_.lines();
  // The epoch that holds the manifest's end comes first. A release or a higher log start may have removed it there.
  auto line = std::ranges::upper_bound(lines, manifest_.end(), {}, &EpochStart::start_offset);
  if (line != lines.begin()) --line;
  for (; line != lines.end() && line->start_offset <= record.segments.back().end; ++line)
    record.epochs.push_back(*line);
}

void Log::copy_to_journal() {
  const UnsyncedBatches& batches = sync_.batches;
  OTTLA_ASSERT(needs_round() && batches.complete() && !is_metadata_log());
  size_t next = 0;
  while (next < batches.count() && batches[next].base_offset < manifest_.end()) ++next;
  for (size_t index = last_listed_segment(); index < segments_.size(); ++index) {
    JournalRecord& record = begin_record(RecordKind::batches);
    const SegmentEntry& entry = record.segments.emplace_back(segments_[index]->entry());
    add_epochs(record);
    for (; next < batches.count() && batches[next].base_offset < entry.end; ++next) {
      record.batches.emplace_back(batches[next].header);
      record.batches.push_back(batches[next].body);
    }
    host_.journal.append(record, manifest_, Urgency::now);  // it checks that the bytes continue the manifest
  }
  OTTLA_ASSERT(next == batches.count() && manifest_.end() == log_end_, next, manifest_.end(), log_end_);
  assert_invariants();
  await_frame();
  // The file may stay dirty for a minute. Logs that sync their own files need the pins more.
  if (host_.files.pinned_count() > host_.files.open_max() / 2) host_.files.unpin(active_segment().file);
  host_.marks.hit(Mark::batches_copied);
}

// --- Syncs of the log's own files

void Log::request_round() {
  if (needs_round() && !is_metadata_log() && !std::exchange(sync_.is_queued_for_round, true)) host_.on_appended(*this);
}

void Log::request_flush() {
  if (dirty() && !std::exchange(sync_.is_flush_requested, true)) host_.on_flush_due(*this);
}

bool Log::has_unsynced(SyncScope what) const {
  if (what == SyncScope::all) return dirty();
  return std::any_of(segments_.begin(), segments_.end() - 1, [](const auto& segment) { return segment->dirty; });
}

Offset Log::flushed_end() const {
  for (size_t index = 0; index + 1 < segments_.size(); ++index) {
    if (segments_[index]->is_unsynced()) return std::min(segments_[index]->base(), synced_end());
  }
  return synced_end();
}

SyncItem Log::sync_item(SyncScope what, bool is_background) {
  OTTLA_ASSERT(state_ == LogState::ready && !syncing());
  SyncItem item;
  item.log = number_;
  item.generation = generation_;
  const size_t end = segments_.size() - (what == SyncScope::all ? 0 : 1);
  for (size_t index = last_listed_segment(); index < end; ++index) item.segments.push_back(segments_[index]->entry());
  if (what != SyncScope::all) item.segments.push_back(SegmentEntry::empty(active().base(), active().snapshot_crc));
  for (const auto& segment : std::span(segments_).first(end)) {
    if (!std::exchange(segment->dirty, false)) continue;
    segment->syncing = true;
    if (!segment->file.is_pinned()) {
      item.closed.paths.push_back(path_of(*segment));
      continue;
    }
    // It has been open since it was written: the system reports a failed write-back only to files that were open then.
    auto file = host_.files.use(segment->file, Access::read_write, [&] { return path_of(*segment); });
    OTTLA_ASSERT(file.ok());
    item.files.push_back(std::move(*file));
  }
  item.closed.sync_all_failures = sync_.sync_all_failures;
  item.directory_is_new = manifest_.status.is_new;
  if (std::exchange(sync_.names_dirty, false) || item.directory_is_new) item.directory = directory();
  if (what == SyncScope::all) sync_.bytes_dirty = sync_.is_flush_requested = false;
  sync_.has_failed = item.has_failed;
  sync_.is_background = is_background;
  return item;
}

void Log::synced(const SyncItem& item, bool succeeded) {
  OTTLA_ASSERT(syncing() && item.log == number_);
  sync_.has_failed.reset();
  if (item.generation != generation_) return on_stale_sync(succeeded);
  for (const auto& segment : segments_) {
    if (std::exchange(segment->syncing, false) && succeeded && !segment->dirty) host_.files.unpin(segment->file);
  }
  if (!succeeded) return sync_failed(std::nullopt);
  OTTLA_ASSERT(state_ == LogState::ready && !item.segments.empty(), text(state_));
  sync_.failure_count = 0;

  const SegmentEntry& last = item.segments.back();
  JournalRecord& record = begin_record(RecordKind::synced);
  record.status.is_new = false;
  record.synced_base = last.base;
  record.synced_size = last.size;
  // Copies or a release may have taken the manifest further meanwhile.
  const SegmentEntry& listed = manifest_.segments.back();
  for (const SegmentEntry& entry : item.segments) {
    if (std::pair(entry.base, entry.size) > std::pair(listed.base, listed.size)) record.segments.push_back(entry);
  }
  add_epochs(record);
  // Recovery finds these batches by itself, behind the end of the manifest. But it has to know the log, and must not
  // begin at segments that were released unsynced. The metadata log can be imported, and releases only synced ones.
  const bool waits = last.end > synced_end() && !host_.journal.is_durable(awaited_frame_) && !is_metadata_log();
  append_record(record, waits ? Urgency::now : lazy_urgency());
  if (!waits) advance_synced_end(last.end);
  assert_invariants();
  request_round();

  if (suspected_ == nullptr || last.end < suspected_->end) return;
  const auto suspected = std::move(suspected_);
  if (suspected->generation == generation_) quarantine(suspected->what);
}

// The log is waiting for this sync before it is truncated, or it was quarantined.
//
// A truncation cannot run beside a sync. It would sync the same files itself, and after a failure here that second sync
// would succeed and report nothing (file.h): batches below the truncation would count as durable that the disk never
// got.
void Log::on_stale_sync(bool succeeded) {
  host_.marks.hit(Mark::stale_sync_dropped);
  if (state_ != LogState::loading || succeeded || load_.restart_at.has_value()) return advance();
  sync_failed(load_.truncate_to);
}

// The journal has everything since the last sync up to the manifest's end, and memory has the rest.
void Log::sync_failed(std::optional<Offset> then_truncate_to) {
  constexpr uint32_t kFailuresMax = 3;  // in a row
  if (!settings_->persisted || !sync_.batches.complete() || ++sync_.failure_count > kFailuresMax) {
    host_.marks.hit(Mark::failed_sync_offline);
    return go_offline("a sync failed");
  }
  host_.sink.warn("a sync failed, and its batches are written again",
                  {{"partition", directory()}, {"from", synced_end().value()}});
  load_.needs_redo = !manifest_.copies.empty();
  load_.rewrites = true;
  load_.then_truncate_to = then_truncate_to;
  begin_load(kNoOffsetMax);
}

}  // namespace ottla
