#include "core/storage/log/sync/log_durability.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limits/units.h"
#include "core/storage/log/log.h"

namespace ottla {

LogDurability::LogDurability(Log& log, LogHost& host, LogManifest manifest)
    : log_(log),
      host_(host),
      manifest_(std::move(manifest)),
      high_watermark_(manifest_.status.high_watermark),
      synced_end_(manifest_.end()),
      durable_log_start_(manifest_.status.log_start) {
  manifest_.status.is_closed = false;
  batches_.charge_to(host_.unsynced_memory);
}

// --- Records in the journal

LogStatus LogDurability::status() const {
  LogStatus status = manifest_.status;
  status.log_start = log_.log_start();
  status.high_watermark = log_.last_high_watermark();
  return status;
}

JournalRecord& LogDurability::begin_record(RecordKind kind) {
  // While the log loads, or after it has failed, the manifest may be ahead of memory.
  return host_.journal.begin_record(kind, manifest_.id, log_.state() == LogState::ready ? status() : manifest_.status);
}

void LogDurability::append_record(const JournalRecord& record, Urgency urgency) {
  host_.journal.append(record, manifest_, urgency);
  if (urgency == Urgency::now) await_frame();
}

void LogDurability::append_manifest(RecordKind kind, LogManifest manifest, Urgency urgency) {
  manifest_ = std::move(manifest);
  host_.journal.append_manifest(kind, manifest_, urgency);
  if (urgency == Urgency::now) await_frame();
}

void LogDurability::await_frame() {
  awaited_frame_ =
      host_.journal.await({.log = log_.number(), .log_start = manifest_.status.log_start, .end = manifest_.end()});
}

void LogDurability::on_frame_durable(const JournalWaiter& durable) {
  log_.sealer.confirm_deletions();
  // A log is ready only when the frames of its load are durable, so these values are not from before a truncation.
  if (log_.state() == LogState::ready) {
    OTTLA_ASSERT(durable.log_start >= durable_log_start_, durable.log_start, durable_log_start_);
    if (std::exchange(durable_log_start_, durable.log_start) != durable.log_start) host_.notify_changed(log_);
    advance_synced_end(durable.end);
    log_.assert_invariants();
  }
  log_.loader.advance();
}

void LogDurability::advance_synced_end(Offset end) {
  if (end <= synced_end_) return;
  synced_end_ = end;
  batches_.release(end);
  host_.notify_changed(log_);
}

Urgency LogDurability::lazy_urgency() const {
  return log_.settings().persisted && !log_.is_metadata_log() ? Urgency::soon : Urgency::later;
}

void LogDurability::set_high_watermark(Offset high_watermark) {
  high_watermark_ = high_watermark;
  if (!std::exchange(is_status_deferred_, true)) host_.journal.defer(log_.number(), lazy_urgency());
}

void LogDurability::append_deferred_status() {
  is_status_deferred_ = false;
  if (log_.state() == LogState::ready && status() != manifest_.status)
    append_record(begin_record(RecordKind::status), lazy_urgency());
}

void LogDurability::set_complete() {
  if (!manifest_.status.may_lack_records || log_.state() != LogState::ready) return;
  JournalRecord& record = begin_record(RecordKind::status);
  record.status.may_lack_records = false;
  append_record(record, Urgency::soon);
}

void LogDurability::discard_manifest() {
  manifest_.status = {.log_start = {}, .high_watermark = {}, .replaced = {}, .may_lack_records = !host_.started_clean};
  manifest_.begin_import(Offset(0));
  manifest_.copies.clear();
  high_watermark_ = synced_end_ = durable_log_start_ = Offset(0);
}

LogManifest LogDurability::live_manifest() const {
  LogManifest manifest = manifest_;
  manifest.status = status();
  manifest.segments.clear();
  for (const auto& segment : log_.segments.all()) manifest.segments.push_back(segment->entry());
  manifest.epochs = log_.epochs();
  return manifest;
}

void LogDurability::append_to_checkpoint(bool is_shutdown) {
  const bool is_closed =
      is_shutdown && (log_.is_settled() || (log_.state() == LogState::dormant && log_.loader.is_exact()));
  if (is_closed && log_.state() == LogState::ready) manifest_ = live_manifest();
  OTTLA_ASSERT(!is_closed || (manifest_.copies.empty() && manifest_.status.intent == Intent::none), log_.directory());
  manifest_.status.is_closed = is_closed;
  host_.journal.append_to_checkpoint(manifest_);
  manifest_.status.is_closed = false;
}

// --- Copies in the journal

bool LogDurability::needs_round() const {
  return log_.state() == LogState::ready && log_.settings().persisted && manifest_.end() < log_.log_end();
}

bool LogDurability::would_sync_slowly() const { return !log_.segments.active().file.is_pinned() || syncing(); }

size_t LogDurability::last_listed_segment() const {
  size_t index = log_.segments.count() - 1;
  while (index > 0 && log_.segments[index].base() > manifest_.segments.back().base) --index;
  OTTLA_ASSERT(log_.segments[index].base() == manifest_.segments.back().base, log_.segments[index].base());
  return index;
}

int64_t LogDurability::unlisted_size() const {
  int64_t size = -manifest_.segments.back().size;
  for (size_t index = last_listed_segment(); index < log_.segments.count(); ++index)
    size += log_.segments[index].size();
  OTTLA_ASSERT(size >= 0, size);
  return size;
}

void LogDurability::add_epochs(JournalRecord& record) const {
  if (record.segments.empty()) return;
  const auto& lines = log_.epochs().lines();
  // The epoch that holds the manifest's end comes first. A release or a higher log start may have removed it there.
  auto line = std::ranges::upper_bound(lines, manifest_.end(), {}, &EpochStart::start_offset);
  if (line != lines.begin()) --line;
  for (; line != lines.end() && line->start_offset <= record.segments.back().end; ++line)
    record.epochs.push_back(*line);
}

void LogDurability::copy_to_journal() {
  OTTLA_ASSERT(needs_round() && batches_.complete() && !log_.is_metadata_log());
  size_t next = 0;
  while (next < batches_.count() && batches_[next].base_offset < manifest_.end()) ++next;
  for (size_t index = last_listed_segment(); index < log_.segments.count(); ++index) {
    JournalRecord& record = begin_record(RecordKind::batches);
    const SegmentEntry& entry = record.segments.emplace_back(log_.segments[index].entry());
    add_epochs(record);
    for (; next < batches_.count() && batches_[next].base_offset < entry.end; ++next) {
      record.batches.emplace_back(batches_[next].header);
      record.batches.push_back(batches_[next].body);
    }
    host_.journal.append(record, manifest_, Urgency::now);  // it checks that the bytes continue the manifest
  }
  OTTLA_ASSERT(next == batches_.count() && manifest_.end() == log_.log_end(), next, manifest_.end(), log_.log_end());
  log_.assert_invariants();
  await_frame();
  // The file may stay dirty for a minute. Logs that sync their own files need the pins more.
  if (host_.files.pinned_count() > host_.files.open_max() / 2) host_.files.unpin(log_.segments.active().file);
  host_.marks.hit(Mark::batches_copied);
}

// --- Syncs of the log's own files

void LogDurability::request_round() {
  if (needs_round() && !log_.is_metadata_log() && !std::exchange(is_queued_for_round_, true)) host_.on_appended(log_);
}

void LogDurability::request_flush() {
  if (dirty() && !std::exchange(is_flush_requested_, true)) host_.on_flush_due(log_);
}

bool LogDurability::has_unsynced(SyncScope what) const {
  if (what == SyncScope::all) return dirty();
  return std::ranges::any_of(log_.segments.closed(), [](const auto& segment) { return segment->dirty; });
}

Offset LogDurability::flushed_end() const {
  for (size_t index = 0; index + 1 < log_.segments.count(); ++index) {
    if (log_.segments[index].is_unsynced()) return std::min(log_.segments[index].base(), synced_end());
  }
  return synced_end();
}

SyncItem LogDurability::begin_sync(SyncScope what, bool is_background) {
  OTTLA_ASSERT(log_.state() == LogState::ready && !syncing());
  SyncItem item;
  item.log = log_.number();
  item.generation = log_.generation();
  const size_t end = log_.segments.count() - (what == SyncScope::all ? 0 : 1);
  for (size_t index = last_listed_segment(); index < end; ++index)
    item.segments.push_back(log_.segments[index].entry());
  if (what != SyncScope::all)
    item.segments.push_back(SegmentEntry::empty(log_.segments.active().base(), log_.segments.active().snapshot_crc));
  for (const auto& segment : log_.segments.all().first(end)) {
    if (!std::exchange(segment->dirty, false)) continue;
    segment->syncing = true;
    if (!segment->file.is_pinned()) {
      item.closed.paths.push_back(log_.segments.path_of(*segment));
      continue;
    }
    // It has been open since it was written: the system reports a failed write-back only to files that were open then.
    auto file = log_.segments.open(*segment, Access::read_write);
    OTTLA_ASSERT(file.ok());
    item.files.push_back(std::move(*file));
  }
  item.closed.sync_all_failures = sync_all_failures_;
  item.directory_is_new = manifest_.status.is_new;
  if (std::exchange(are_names_dirty_, false) || item.directory_is_new) item.directory = log_.directory();
  if (what == SyncScope::all) are_bytes_dirty_ = is_flush_requested_ = false;
  has_sync_failed_ = item.has_failed;
  is_background_sync_ = is_background;
  return item;
}

void LogDurability::end_sync(const SyncItem& item, bool succeeded) {
  OTTLA_ASSERT(syncing() && item.log == log_.number());
  has_sync_failed_.reset();
  if (item.generation != log_.generation()) return on_stale_sync(succeeded);
  for (const auto& segment : log_.segments.all()) {
    if (std::exchange(segment->syncing, false) && succeeded && !segment->dirty) host_.files.unpin(segment->file);
  }
  if (!succeeded) return sync_failed();
  OTTLA_ASSERT(log_.state() == LogState::ready && !item.segments.empty(), text(log_.state()));
  failure_count_ = 0;

  const SegmentEntry& last = item.segments.back();
  JournalRecord& record = begin_record(RecordKind::synced);
  record.status.is_new = false;
  record.synced_base = last.base;
  record.synced_size = last.size;
  // Copies or a release may have taken the manifest further meanwhile.
  const SegmentEntry& listed = manifest_.segments.back();
  for (const SegmentEntry& entry : item.segments) {
    if (std::pair(entry.base, entry.size) <= std::pair(listed.base, listed.size)) continue;
    // A seal may have written another snapshot at its base meanwhile.
    const Segment* segment = log_.segments.find(entry.base);
    record.segments.push_back(entry);
    if (segment != nullptr) record.segments.back().snapshot_crc = segment->snapshot_crc;
  }
  add_epochs(record);
  // Recovery finds these batches by itself, behind the end of the manifest. But it has to know the log, and must not
  // begin at segments that were released unsynced. The metadata log can be imported, and releases only synced ones.
  // The journal must also know that a new folder is durable, or a start would not notice that somebody has deleted it.
  const bool is_first = item.directory_is_new && log_.settings().persisted;
  const bool waits = last.end > synced_end() && (!is_journaled() || is_first) && !log_.is_metadata_log();
  append_record(record, waits ? Urgency::now : lazy_urgency());
  if (!waits) advance_synced_end(last.end);
  log_.assert_invariants();
  request_round();
  log_.reader.on_synced(last.end);
}

// The log is waiting for this sync before it is truncated, or it was quarantined.
//
// A truncation cannot run beside a sync. It would sync the same files itself, and after a failure here that second sync
// would succeed and report nothing (file.h): batches below the truncation would count as durable that the disk never
// got.
void LogDurability::on_stale_sync(bool succeeded) {
  host_.marks.hit(Mark::stale_sync_dropped);
  if (log_.state() != LogState::loading || succeeded || log_.loader.will_restart()) return log_.loader.advance();
  sync_failed();
}

// The journal has everything since the last sync up to the manifest's end, and memory has the rest.
void LogDurability::sync_failed() {
  constexpr uint32_t kFailuresMax = 3;  // in a row
  if (!log_.settings().persisted || !batches_.complete() || ++failure_count_ > kFailuresMax) {
    host_.marks.hit(Mark::failed_sync_offline);
    return log_.go_offline("a sync failed");
  }
  host_.sink.warn("a sync failed, and its batches are written again",
                  {{"partition", log_.directory()}, {"from", synced_end().value()}});
  log_.loader.begin_rewrite();
}

// A persisted log acknowledges only what is synced. But it may have been a replicated one a moment ago.
bool LogDurability::has_failed_unsynced() const {
  return log_.has_failed() && log_.log_end() > manifest_.end() && (!log_.settings().persisted || !batches_.complete());
}

// --- Changes that the other parts of the log report

void LogDurability::mark_dirty(Segment& segment) {
  if (segment.dirty) return;
  segment.dirty = true;
  if (host_.may_pin(log_)) host_.files.pin(segment.file);
  if (std::exchange(are_bytes_dirty_, true)) return;
  sync_all_failures_ = host_.sync_all_failures;
  host_.on_dirty(log_);
}

void LogDurability::on_appended(const BatchHeader& header, Bytes&& body, Offset base) {
  if (log_.settings().persisted) {
    batches_.push(header, std::move(body), base);
    constexpr size_t kAlwaysKeptSize = 64 * limits::kKiB;  // so that a quiet log does not pay for the busy ones
    if (host_.unsynced_memory.size() > host_.unsynced_size_max && batches_.size() > kAlwaysKeptSize &&
        !log_.is_metadata_log())
      batches_.forget(base + 1);
    request_round();
  } else if (log_.log_end() - synced_end_ >= log_.settings().flush_records) {
    request_flush();
  }
}

// A closed segment is sealed and compacted only when it is synced. A lazy log waits, because retention may come first.
void LogDurability::on_segment_created() {
  are_names_dirty_ = true;
  if (!are_bytes_dirty_) host_.on_dirty(log_);
  if (log_.segments.count() < 2) return;
  log_.settings().persisted ? request_flush() : host_.on_segment_closed(log_);
}

void LogDurability::on_policy_changed() {
  if (dirty()) host_.on_dirty(log_);
  if (!log_.settings().persisted) return;
  // Memory did not keep what was appended before: until that is synced, the journal cannot copy it, and a failed sync
  // cannot be repaired. (After a failed sync memory has all of it.)
  if (!log_.loader.is_rewriting() && !log_.segments.empty() && log_.log_end() > synced_end_)
    batches_.forget(log_.log_end());
  request_round();
}

void LogDurability::on_loaded(bool is_truncation, bool is_rewrite) {
  durable_log_start_ = manifest_.status.log_start;
  synced_end_ = manifest_.end();
  high_watermark_ = std::min(is_truncation ? high_watermark_ : manifest_.status.high_watermark, synced_end_);
  are_bytes_dirty_ = are_names_dirty_ = is_flush_requested_ = false;
  if (!is_rewrite) batches_.clear();
}

// No more syncs will be started, so no file has to stay open to receive a write-back error.
void LogDurability::on_failed() {
  are_bytes_dirty_ = are_names_dirty_ = false;
  for (const auto& segment : log_.segments.all()) {
    segment->file.close();
    segment->dirty = segment->syncing = false;
  }
}

void LogDurability::unload() {
  OTTLA_ASSERT(synced_end_ == log_.log_end() && manifest_.copies.empty(), synced_end_, log_.log_end());
  if (LogManifest manifest = live_manifest(); manifest != manifest_)
    append_manifest(RecordKind::manifest, std::move(manifest), Urgency::later);
  manifest_.copies.shrink_to_fit();
  batches_.clear();
}

void LogDurability::trim_memory() {
  batches_.shrink();
  manifest_.copies.shrink_to_fit();
}

}  // namespace ottla
