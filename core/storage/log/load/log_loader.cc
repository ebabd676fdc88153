// Loads, truncations, replacements and unloads: everything that changes which files a Log consists of.
#include <algorithm>
#include <utility>

#include "core/storage/log/journal/journal_recovery.h"
#include "core/storage/log/load/change_job.h"
#include "core/storage/log/load/load_job.h"
#include "core/storage/log/log.h"
#include "core/storage/log/read/cold_read.h"
#include "core/storage/log/read/offset_for_time.h"
#include "core/storage/log/sync/seal_job.h"

namespace ottla {

void Log::load(JobPriority priority) {
  if (state_ == LogState::dormant) {
    load_.priority = priority;
    begin_load(std::nullopt);
  } else if (load_.is_queued && priority < load_.priority) {
    load_.priority = priority;
    resume_load();
  }
}

void Log::resume_load() {
  load_.is_queued = false;
  advance();
}

LogResult<> Log::truncate_to(Offset end) {
  if (host_.closing) return Failure(LogError::not_ready);
  if (state_ == LogState::dormant) {
    if (ends_known() && end >= log_end_) return {};
    load_.then_truncate_to = std::min(end, load_.then_truncate_to.value_or(end));
    begin_load(std::nullopt);
    return {};
  }
  OTTLA_TRY_DONE(check_ready());
  if (end < log_start_) return Failure(LogError::offset_out_of_range);
  if (end < log_end_) {
    begin_load(end);
  } else if (epochs_.truncate_end(end)) {
    pending_seal_.set_dirty(true);
  }
  return {};
}

LogResult<> Log::restart_at(Offset start, const ProducerState& producers) {
  if (host_.closing) return Failure(LogError::not_ready);
  if (state_ != LogState::dormant) OTTLA_TRY_DONE(check_ready());
  load_.restart_at = start;
  load_.earlier_producers = producers.empty()
                                ? nullptr
                                : std::make_unique<PendingSeal::Snapshot>(PendingSeal::Snapshot::of(producers, start));
  begin_load(std::nullopt);
  return {};
}

void Log::begin_load(std::optional<Offset> truncate_to) {
  OTTLA_ASSERT(!has_failed() && (!truncate_to.has_value() || !segments_.empty()), text(state_));
  // Results of syncs and reads that run are of the old generation. (A dormant log has none running, and loading it
  // changes nothing.)
  if (state_ != LogState::dormant || load_.restart_at.has_value()) ++generation_;
  load_.reads = true;
  load_.truncate_to = truncate_to;
  if (compaction_cancelled_ != nullptr) compaction_cancelled_->store(true);
  set_state(LogState::loading);
  advance();
}

// Takes the next step, and is called whenever something has ended that a step waits for. Each step needs the log's
// records so far to be durable. So an intent is durable before a file changes, and its end before the next append.
void Log::advance() {
  if (load_.job.has_value() || load_.is_queued || !host_.journal.is_durable(awaited_frame_)) return;
  // A seal writes the side file, too, and unlinks files by their names.
  if (seal_job_.has_value()) return;
  if (is_replacing()) return advance_replacement();
  const bool is_loading = state_ == LogState::loading;
  // on_stale_sync() explains why a load waits for a sync. A compaction pass reads the segments by their names.
  if (is_loading ? syncing() || compaction_cancelled_ != nullptr : !has_failed() || !load_.needs_redo) return;
  const bool has_intent = manifest_.status.intent != Intent::none;
  if (is_loading && !has_intent && load_.restart_at.has_value()) return announce_restart();
  if (!load_.needs_redo && !has_intent && !load_.reads) return finish_load();
  if (!admit_job()) return;
  if (load_.needs_redo) {
    start_job(std::make_unique<RedoJob>(host_.disk, host_.marks, host_.journal.files(), manifest_, true));
  } else if (has_intent) {
    start_job(std::make_unique<ChangeJob>(host_.disk, host_.marks, manifest_, load_.repeats_intent));
  } else {
    start_load_job();
  }
}

bool Log::admit_job() {
  load_.is_queued = !host_.admit_load(*this, load_.priority);
  return !load_.is_queued;
}

void Log::start_job(std::unique_ptr<Job> job) {
  OTTLA_ASSERT(!load_.job.has_value() && host_.journal.is_durable(awaited_frame_), job->name());
  job->set_priority(load_.priority);
  load_.job = host_.start(number_, std::move(job));
}

void Log::announce_truncation() {
  OTTLA_ASSERT(state_ == LogState::loading && manifest_.status.intent == Intent::none, text(state_));
  OTTLA_ASSERT(!has_running_jobs() && !is_replacing() && compaction_cancelled_ == nullptr);
  manifest_.copies.clear();
  manifest_.status.intent = Intent::truncate;
  ++manifest_.status.change_count;
  append_manifest(RecordKind::truncate);
  host_.flush_journal(*this);
}

void Log::announce_restart() {
  const Offset start = *std::exchange(load_.restart_at, std::nullopt);
  host_.sink.info("truncates a log fully", {{"partition", directory()}, {"at", start.value()}});
  manifest_.begin_import(Offset(0));
  manifest_.segments = {SegmentEntry::empty(start)};
  manifest_.status.log_start = start;
  manifest_.status.high_watermark = std::min(high_watermark_, start);
  load_.needs_redo = load_.rewrites = is_exact_ = false;
  load_.result.reset();
  announce_truncation();
}

void Log::start_load_job() {
  OTTLA_ASSERT(state_ == LogState::loading && !syncing() && !seal_job_.has_value() && !load_.needs_redo);
  LoadJob::Input input;
  input.disk = &host_.disk;
  input.marks = &host_.marks;
  input.settings = settings_;
  input.started_clean = host_.started_clean;
  if (const auto producers = std::move(load_.earlier_producers)) input.earlier_producers = std::move(*producers);
  input.is_synced = is_exact_ || (host_.is_start_synced && load_.is_first && segments_.empty());
  // After a failed sync the page cache is not trusted beyond the manifest.
  input.manifest = load_.truncate_to.has_value() && !load_.rewrites ? live_manifest() : manifest_;
  if (load_.truncate_to.has_value()) {
    input.truncate_to = std::min(*load_.truncate_to, input.manifest.end());
    input.closed.sync_all_failures = sync_.sync_all_failures;
    for (const auto& segment : segments_) {
      input.summaries.push_back(segment->content().summary());
      if (!load_.rewrites && segment->file.is_pinned()) {
        input.unsynced.push_back(
            host_.files.use(segment->file, Access::read_write, [] { return std::string(); }).value());
      } else if (!load_.rewrites && segment->dirty) {
        input.closed.paths.push_back(path_of(*segment));
      }
    }
  }
  load_.is_first = false;
  start_job(std::make_unique<LoadJob>(std::move(input)));
}

void Log::redone(const RedoJob& job) {
  load_.needs_redo = job.error().has_value() && !has_failed();
  if (job.error().has_value() && has_failed()) {
    return host_.sink.warn("cannot write a log's batches from the journal, which keeps them until the next start",
                           {{"error", describe(*job.error(), directory())}});
  }
  if (job.error().has_value()) return load_failed(*job.error());
  JournalRecord& record = begin_record(RecordKind::synced);
  record.synced_base = kNoOffsetMax;
  append_record(record, Urgency::later);
  OTTLA_ASSERT(manifest_.copies.empty(), manifest_.copies.size());
}

void Log::changed(const ChangeJob& job) {
  if (job.error().has_value()) return load_failed(*job.error());
  OTTLA_ASSERT(manifest_.status.intent != Intent::none);
  if (manifest_.status.intent == Intent::truncate) deletions_ = {};  // their files are gone, too
  load_.repeats_intent = false;
  has_auxiliary_files_ = true;
  JournalRecord& record = begin_record(RecordKind::status);
  record.status.intent = Intent::none;
  record.status.replaced = Offset(0);
  if (is_replacing()) {
    replacements_.front().is_done = true;
    record.status.compacted_end = std::max(compacted_end(), replacements_.front().compacted_end);
  }
  append_record(record, Urgency::now);
  host_.flush_journal(*this);
}

void Log::loaded(LoadJob& job) {
  if (state_ != LogState::loading) return;  // damage was found meanwhile
  if (job.error().has_value()) {
    const Damage* damage = std::get_if<Damage>(&*job.error());
    return damage != nullptr ? quarantine(damage->what) : load_failed(std::get<IoError>(*job.error()));
  }
  load_.reads = false;
  load_.result = std::make_unique<LoadedLog>(job.take_log());
  LoadedLog& log = *load_.result;
  OTTLA_ASSERT(log.manifest.id == manifest_.id, log.manifest.id, manifest_.id);
  OTTLA_ASSERT(log.manifest.status.change_count >= manifest_.status.change_count, log.manifest.status.change_count);
  report_load(log);
  has_auxiliary_files_ = log.has_auxiliary_files;
  if (log.needs_truncation) {
    // Readers may hold slices of what is truncated. Those bytes stay as they are, and the log continues in a new file.
    const SegmentEntry last = log.manifest.segments.back();
    const Segment* old = find_segment(last.base);
    const bool is_served = was_served_ || (old != nullptr && old->served_end() > last.size);
    const bool needs_new_file = is_served || load_.rewrites;
    host_.marks.hit(needs_new_file ? Mark::truncated_to_new_file : Mark::truncated_in_place);
    if (needs_new_file && last.size > 0) {
      log.segments.back().content.complete_time_index();
      log.segments.push_back({.content = SegmentContent(last.end)});
      log.unread.push_back(false);
      log.manifest.segments.push_back(SegmentEntry::empty(last.end));
    }
  }
  if (!log.needs_truncation && log.manifest == manifest_) return;
  manifest_ = std::move(log.manifest);
  if (log.needs_truncation) return announce_truncation();
  append_manifest(RecordKind::manifest);
  host_.flush_journal(*this);
}

void Log::report_load(const LoadedLog& log) {
  LogSink& sink = host_.sink;
  const int64_t end = log.manifest.end().value();
  if (log.is_journal_older) {
    sink.warn("a log is newer than the journal, so it was imported from its files", {{"partition", directory()}});
  } else if (is_exact_ && end > log_end_.value()) {
    sink.warn("a log extends beyond the end that it had at the last clean shutdown, so its end was recovered",
              {{"partition", directory()}, {"journal", log_end_.value()}, {"log_end", end}});
  }
  for (const Offset base : log.unknown_segments) {
    sink.warn("ignoring a segment that is not part of its log",
              {{"file", segment_file_path(directory(), base, kLogSuffix)}});
  }
  if (load_.truncate_to.has_value() && !load_.rewrites && end < high_watermark_.value()) {
    sink.warn("truncated a log below its high watermark, because the leader lacks these records",
              {{"partition", directory()}, {"offset", end}, {"high_watermark", high_watermark_.value()}});
  }
  if (load_.truncate_to.has_value() || log.truncated_size == 0) return;
  sink.warn("recovery truncated a log", {{"partition", directory()},
                                         {"offset", end},
                                         {"bytes", log.truncated_size},
                                         {"segments", log.truncated_segment_count},
                                         {"reason", log.truncation_reason}});
}

void Log::load_failed(IoError error) {
  if (has_failed()) return;
  const std::string what = describe(error, directory());
  // A load that lacked a descriptor or found a full disk succeeds later, and nothing is lost by trying again. But a
  // failed sync is final: the next one succeeds, and does not report what the cache dropped (file.h).
  const bool transient =
      (error == IoError::no_space && error.operation() != IoOperation::sync) || error == IoError::too_many_files;
  if (!segments_.empty() || !transient) return go_offline(what);
  // The job opens a few files at once, beside the pool.
  for (size_t closed = 0; error == IoError::too_many_files && closed < 8 && host_.files.close_one();) ++closed;
  host_.sink.warn("cannot load a log", {{"partition", directory()}, {"reason", what}});
  is_exact_ &= manifest_.status.intent == Intent::none && manifest_.end() == log_end_;
  set_state(LogState::dormant);
}

// The files and the journal agree now, so memory follows.
void Log::finish_load() {
  OTTLA_ASSERT(manifest_.status.intent == Intent::none && manifest_.copies.empty() && load_.result != nullptr);
  const PendingLoad plan = std::exchange(load_, {});
  load_.is_first = false;
  LoadedLog& log = *plan.result;
  install_segments(log, plan.truncate_to.has_value(), plan.rewrites);
  log_start_ = sync_.log_start = manifest_.status.log_start;
  log_end_ = sync_.end = manifest_.end();
  high_watermark_ =
      std::min(plan.truncate_to.has_value() ? high_watermark_ : manifest_.status.high_watermark, log_end_);
  epochs_ = manifest_.epochs;
  // No file has what producers sent before their last batches. So after a rewrite the old state is the better one.
  ProducerState before = std::exchange(producers_, std::move(log.producers));
  pending_seal_ = PendingSeal(log.snapshot, !log.is_side_file_current);
  is_exact_ = was_served_ = false;
  sync_.bytes_dirty = sync_.names_dirty = sync_.is_flush_requested = false;
  plan.rewrites ? rewrite_unsynced() : sync_.batches.clear();
  if (state_ != LogState::loading) return;
  if (plan.rewrites && before.map_end() == producers_.map_end()) {
    producers_ = std::move(before);
  } else if (plan.truncate_to.has_value()) {
    producers_.merge_windows(before);
  }
  // No later snapshot at this offset would give these windows to the side file.
  if (plan.truncate_to.has_value() && log.snapshot.has_value() && log.snapshot->offset == log_end_) {
    log.snapshot->windows = PendingSeal::Snapshot::of(producers_, log_end_).windows;
    pending_seal_ = PendingSeal(std::move(log.snapshot), true);
  }
  recent_ends_.truncate_to(log_end_);
  forget_excess_producers();
  // The batch that holds the log start is gone. A log must not continue from an end below its start.
  if (log_end_ < log_start_) {
    load_.restart_at = log_start_;
    return begin_load(std::nullopt);
  }
  if (plan.then_truncate_to.value_or(log_end_) < log_end_ && log_start_ < log_end_)
    return begin_load(std::max(*plan.then_truncate_to, log_start_));
  set_state(LogState::ready);
  request_round();
}

// Segments that a truncation has not read keep their files, indexes and checked ranges.
void Log::install_segments(LoadedLog& log, bool is_truncation, bool is_rewrite) {
  OTTLA_ASSERT(log.segments.size() == manifest_.segments.size(), log.segments.size(), manifest_.segments.size());
  std::vector<std::unique_ptr<Segment>> segments;
  auto old = segments_.begin();
  for (size_t index = 0; index < log.segments.size(); ++index) {
    const Offset base = log.segments[index].content.base();
    while (old != segments_.end() && (*old)->base() < base) ++old;
    const bool was_there = old != segments_.end() && (*old)->base() == base;
    if (is_truncation && log.unread[index]) {
      OTTLA_ASSERT(was_there, base);
      (*old)->dirty = (*old)->syncing = false;
      host_.files.unpin((*old)->file);
      segments.push_back(std::move(*old++));
    } else {
      Segment& segment = *segments.emplace_back(std::make_unique<Segment>(std::move(log.segments[index])));
      // Readers may hold slices of the same file, also from before an unload. (An empty one is a new file.)
      if (!segment.empty()) segment.served(was_served_ ? INT64_MAX : was_there ? (*old)->served_end() : 0);
    }
    segments.back()->snapshot_crc = manifest_.segments[index].snapshot_crc;
    OTTLA_ASSERT(segments.back()->entry() == manifest_.segments[index], base);
  }
  segments_ = std::move(segments);
  // Streams and loads go on after a rewrite, and compare this with what they remember.
  if (!is_rewrite) removed_tombstones_end_ = settings_->compacts && segments_.size() > 1 ? active().base() : Offset(0);
  // A process that was killed may have reserved space here.
  if (!is_exact_ && active().size() > settings_->reserve_from) active_segment().reserved_end = active().size();
}

namespace {

// A batch's header has all that producer state needs, except for a marker's kind: that is in the record.
std::optional<ProducerBatch> producer_of(const UnsyncedBatch& batch) {
  BytesBuffer whole(batch.header.size() + batch.body.size());
  whole.append(BytesView(batch.header));
  whole.append(batch.body);
  const auto view = BatchView::only(whole.view());
  OTTLA_ASSERT(view.ok());
  if (!view->has_producer()) return std::nullopt;
  auto producer_batch = ProducerBatch::of(*view);
  if (!producer_batch.ok()) return std::nullopt;
  return *producer_batch;
}

}  // namespace

// After a failed sync: appends the batches that memory kept to the new file, and the next round makes them durable.
// Producers that wait for durable_end never notice.
void Log::rewrite_unsynced() {
  for (const UnsyncedBatch& batch : sync_.batches.take()) {
    const StoredBatchHeader placed = StoredBatchHeader::of(BytesView(batch.header));
    OTTLA_ASSERT(batch.base_offset >= log_end_ || placed.last_offset < log_end_, batch.base_offset, log_end_);
    if (batch.base_offset < log_end_) continue;  // it is in the log
    const BytesView parts[] = {BytesView(batch.header), batch.body};
    auto written = roll_for_offset_gap(batch.base_offset, placed.last_offset);
    if (written.ok()) written = write(parts, static_cast<int64_t>(batch.header.size() + batch.body.size()));
    if (!written.ok()) {
      return go_offline("cannot write batches again after a failed sync: " + std::string(text(written.error().code())));
    }
    apply_appended(batch.header, producer_of(batch), batch.body);
  }
  host_.marks.hit(Mark::failed_sync_rescued);
}

bool Log::completed(JobId id, Job& job) {
  if (load_.job == id) {
    load_.job.reset();
    if (job.name() == RedoJob::kName) redone(finished<RedoJob>(job));
    if (job.name() == ChangeJob::kName) changed(finished<ChangeJob>(job));
    if (job.name() == LoadJob::kName) loaded(finished<LoadJob>(job));
    advance();
    return true;
  }
  if (seal_job_ == id) {
    seal_job_.reset();
    sealed(finished<SealJob>(job));
    advance();
    host_.notify_changed(*this);
    return true;
  }
  const auto read = std::find(read_jobs_.begin(), read_jobs_.end(), id);
  if (read == read_jobs_.end()) return false;
  read_jobs_.erase(read);
  if (job.name() == ColdRead::kName) {
    cold_read_done(finished<ColdRead>(job));
  } else {
    search_done(finished<OffsetForTime>(job));
  }
  host_.notify_changed(*this);
  return true;
}

// --- Compaction. The log serves and appends meanwhile, because only closed segments change.

std::shared_ptr<const std::atomic<bool>> Log::begin_compaction() {
  OTTLA_ASSERT(!is_replacing());
  for (size_t index = 0; index + 1 < segments_.size(); ++index) segments_[index]->expect_disk_read();
  return compaction_cancelled_ = std::make_shared<std::atomic<bool>>(false);
}

void Log::end_compaction() {
  compaction_cancelled_.reset();
  advance();
}

LogResult<> Log::replace_segments(uint64_t generation, Offset end, LoadedSegment compacted,
                                  Offset removed_tombstones_end) {
  OTTLA_TRY_DONE(check_ready());
  const Segment* first = find_segment(compacted.content.base());
  // Retention may have taken the first segment meanwhile.
  if (generation != generation_ || first == nullptr) return Failure(LogError::not_ready);
  OTTLA_ASSERT(find_segment(end) != nullptr && first->base() < end && compacted.content.end() <= end, first->base(),
               end);
  compacted.snapshot_crc = first->snapshot_crc;
  replacements_.push_back({.segment = std::make_unique<Segment>(std::move(compacted)),
                           .end = end,
                           .removed_tombstones_end = removed_tombstones_end});
  advance();
  return {};
}

void Log::set_compacted_end(Offset end) {
  OTTLA_ASSERT(state_ == LogState::ready && end <= flushed_end(), text(state_), end);
  if (is_replacing() && !replacements_.back().is_done) {
    replacements_.back().compacted_end = end;
    return;
  }
  JournalRecord& record = begin_record(RecordKind::status);
  record.status.compacted_end = end;
  append_record(record, Urgency::later);
}

void Log::advance_replacement() {
  Replacement& next = replacements_.front();
  if (next.is_done) {
    OTTLA_ASSERT(manifest_.status.intent == Intent::none && next.segment == nullptr);
    replacements_.erase(replacements_.begin());
    host_.notify_changed(*this);
    return advance();
  }
  const Offset base = next.segment->base();
  if (manifest_.status.intent == Intent::none) {
    JournalRecord& record = begin_record(RecordKind::replace);
    record.status.intent = Intent::replace;
    record.status.replaced = base;
    ++record.status.change_count;
    record.segments = {next.segment->entry(), SegmentEntry::empty(next.end, find_segment(next.end)->snapshot_crc)};
    append_record(record, Urgency::now);
    return host_.flush_journal(*this);
  }
  OTTLA_ASSERT(manifest_.status.intent == Intent::replace && manifest_.status.replaced == base, base);
  if (!admit_job()) return;
  const std::string path = path_of(*next.segment);
  if (const auto renamed = host_.disk.rename(path + std::string(kCleanedSuffix), path); !renamed.ok())
    return go_offline(describe(renamed.error(), path));
  const auto first = std::ranges::lower_bound(segments_, base, {}, &Segment::base);
  const auto end = std::ranges::lower_bound(segments_, next.end, {}, &Segment::base);
  OTTLA_ASSERT(std::none_of(first, end, [](const auto& segment) { return segment->is_unsynced(); }), base);
  std::vector<Offset> originals;
  for (auto other = std::next(first); other != end; ++other) originals.push_back((*other)->base());
  *first = std::move(next.segment);
  segments_.erase(std::next(first), end);
  if (next.removed_tombstones_end > base) tombstones_removed_below(next.removed_tombstones_end);
  // The job needs only the end of the log. A pass replaces thousands of segments, and must not copy all for each.
  LogManifest end_only;
  end_only.partition = partition();
  end_only.topic_id = topic_id();
  end_only.status = manifest_.status;
  end_only.segments = {manifest_.segments.back()};
  start_job(std::make_unique<ChangeJob>(host_.disk, host_.marks, std::move(end_only), std::move(originals)));
}

// --- Unloading an idle log
//
// An unload is a clean shutdown of one log: it writes what a shutdown writes, and memory keeps the manifest. But the
// process continues, and readers may still hold slices of the files. If the log were truncated in place after its reload,
// such a reader would see batches appended since. So after a reload everything in the files counts as served.

bool Log::unload(Instant now) {
  if (state_ == LogState::ready && settings_->persisted) request_flush();
  if (!is_settled() || !host_.journal.is_durable(awaited_frame_) || !read_jobs_.empty()) return false;
  if (compaction_cancelled_ != nullptr || deletions_.count() > 0 || producers_.has_verifications()) return false;
  if (seal(now, true).has_value()) return false;
  OTTLA_ASSERT(synced_end() == log_end_ && manifest_.copies.empty(), synced_end(), log_end_);
  if (LogManifest manifest = live_manifest(); manifest != manifest_)
    host_.journal.append_manifest(RecordKind::manifest, manifest_ = std::move(manifest), Urgency::later);
  manifest_.copies.shrink_to_fit();
  is_exact_ = true;
  was_served_ = std::ranges::any_of(segments_, [](const auto& segment) { return segment->served_end() > 0; });
  segments_ = decltype(segments_)();
  epochs_ = {};
  producers_ = ProducerState(settings_->producers_max);
  count_producers();
  pending_seal_ = {};
  sync_.batches.clear();
  state_ = LogState::dormant;
  host_.marks.hit(Mark::unloaded);
  return true;
}

}  // namespace ottla
