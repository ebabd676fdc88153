// Loads, truncations and unloads: from the plan (PendingLoad) through the LoadJob to a log that is ready again.
#include <algorithm>
#include <utility>

#include "core/log/load/load_job.h"
#include "core/log/log.h"
#include "core/log/read/cold_read.h"
#include "core/log/read/offset_for_time.h"
#include "core/log/sync/seal_job.h"

namespace ottla {

void Log::load(JobPriority priority) {
  if (state_ == LogState::dormant) {
    pending_load_.set_priority(priority);
    // The plan is empty, unless an earlier load failed: then it is tried again.
    schedule_load(pending_load_.plan());
  } else if (pending_load_.is_queued() && priority < pending_load_.priority()) {
    pending_load_.set_priority(priority);
    resume_load();
  }
}

void Log::resume_load() {
  pending_load_.set_queued(false);
  maybe_start_load();
}

LogResult<> Log::truncate_to(Offset end) {
  if (host_.closing) return Failure(LogError::not_ready);
  if (state_ == LogState::dormant) {
    if (ends_known() && end >= log_end_) return {};
    PlannedLoad plan = pending_load_.plan();
    plan.then_truncate_to = std::min(end, plan.then_truncate_to.value_or(end));
    schedule_load(plan);
    return {};
  }
  OTTLA_TRY_DONE(check_ready());
  if (end < log_start_) return Failure(LogError::offset_out_of_range);
  if (end >= log_end_) {
    if (epochs_.truncate_end(std::max(end, log_end_))) pending_seal_.epochs_changed(log_end_);
    return {};
  }
  schedule_load({.truncate_to = end});
  return {};
}

LogResult<> Log::restart_at(Offset start) {
  if (host_.closing) return Failure(LogError::not_ready);
  if (state_ != LogState::dormant) OTTLA_TRY_DONE(check_ready());
  schedule_load({.restart_at = start});
  return {};
}

void Log::schedule_load(PlannedLoad plan) {
  // Results of syncs and reads that run are of the old generation. (A dormant log has none running, and loading it
  // changes nothing.)
  if (state_ != LogState::dormant || plan.restart_at.has_value()) ++generation_;
  pending_load_.plan(plan, recovery_point_after(plan));
  // The checkpoints must have a lower log start, too, whatever their recovery point is.
  if (plan.restart_at.value_or(log_start_) < log_start_) pending_load_.checkpointed(Offset(INT64_MAX));
  if (compaction_cancelled_ != nullptr) compaction_cancelled_->store(true);
  set_state(LogState::loading);
  if (pending_load_.waits_for_checkpoints()) {
    host_.marks.hit(Mark::truncation_lowers_checkpoint);
    host_.lower_recovery_point(*this);
  }
  maybe_start_load();
}

// The exact end of a truncation is known only when it is done, because a batch that holds the offset is removed whole.
// So the recovery point falls to a known end of a batch. It should fall no further: after a crash, damage above it
// passes for a torn tail. In a closed segment it falls to the base, because loaded() uses this offset to cancel the
// pending deletions of the files that compaction has replaced.
std::optional<Offset> Log::recovery_point_after(const PlannedLoad& plan) const {
  if (plan.restart_at.has_value()) return Offset(0);
  if (!plan.truncate_to.has_value()) return std::nullopt;
  const Offset end = *plan.truncate_to;
  if (active().base() < end) {
    if (synced_end() <= end) return std::max(synced_end(), active().base());
    const SegmentIndexes* indexes = active().content().indexes();
    const IndexEntry kept = indexes == nullptr ? IndexEntry() : indexes->offsets.floor(end - 1);
    if (kept.position > 0) return kept.offset + 1;
  }
  Offset base = segments_.front()->base();
  for (const auto& segment : segments_) {
    if (segment->base() < end) base = segment->base();
  }
  return base;
}

// Called whenever something has ended that a truncation waits for.
//
// A seal and a load both write the side file, so they take turns. on_stale_sync() explains why a truncation waits for a
// sync. A compaction pass would leave its replacement note beside a segment that was truncated since, or that is
// another one by then.
void Log::maybe_start_load() {
  if (!pending_load_.is_planned() || pending_load_.waits_for_checkpoints() || seal_job_.has_value() ||
      compaction_cancelled_ != nullptr)
    return;
  if (syncing()) return;
  if (pending_load_.is_queued()) return;
  if (!host_.admit_load(*this, pending_load_.priority())) return pending_load_.set_queued(true);
  const PlannedLoad& plan = pending_load_.plan();
  LoadJob::Input input{.disk = &host_.disk,
                       .marks = &host_.marks,
                       .directory = directory(),
                       .topic_id = topic_id_,
                       .settings = settings_,
                       .log_start = log_start_,
                       .trusted_end = synced_end(),
                       .exact = std::nullopt,
                       .is_reload = dormant_.cause == DormantLog::Cause::unload,
                       .synced = dormant_.synced(),
                       .known = std::nullopt,
                       .truncate_to = plan.truncate_to,
                       .restart_at = plan.restart_at,
                       .rewrite = plan.rewrite,
                       .is_synced = host_.is_start_synced && pending_load_.is_first() && segments_.empty()};
  if (dormant_.is_exact()) input.exact = checkpoint();
  if (!segments_.empty()) {
    LoadJob::Known known;
    known.epochs = epochs_;
    for (const auto& segment : segments_) {
      known.segments.push_back(segment->content().summary());
      known.served_ends.push_back(segment->served_end());
      // After a failed sync the page cache is not trusted: only what was synced before counts.
      if (!plan.rewrite && segment->file.is_pinned()) {
        auto file = host_.files.use(segment->file, Access::read_write, [&] { return path_of(*segment); });
        if (file.ok()) known.unsynced.push_back(std::move(*file));
      } else if (!plan.rewrite && segment->dirty) {
        known.closed.paths.push_back(path_of(*segment));
      }
    }
    known.closed.sync_all_failures = sync_.sync_all_failures();
    if (!plan.rewrite) deletions_.take_unsynced(known.unsynced);
    input.trusted_end = plan.truncate_to.value_or(log_end_);
    input.kept_end = pending_load_.recovery_point_max().value_or(Offset(0));
    input.known = std::move(known);
  }
  auto job = std::make_unique<LoadJob>(std::move(input));
  job->set_priority(pending_load_.priority());
  pending_load_.begun(host_.start(number_, std::move(job)));
}

void Log::loaded(LoadJob& job) {
  if (state_ != LogState::loading) return;  // damage was found meanwhile
  if (job.damage().has_value()) return quarantine(*job.damage());
  if (job.error().has_value()) return load_failed(*job.error());

  const PlannedLoad plan = pending_load_.plan();
  install_segments(job);
  LoadJob::Output& output = job.output();
  if (output.exceeds_checkpoint) {
    host_.sink.warn(
        "a log extends beyond the checkpoint of the last clean shutdown, so its end was recovered",
        {{"partition", partition_.text()}, {"checkpoint", log_end_.value()}, {"log_end", output.log_end.value()}});
  }
  if (plan.truncate_to.has_value() && !plan.rewrite && output.log_end < high_watermark_) {
    host_.sink.warn("truncated a log below its high watermark, because the leader lacks these records",
                    {{"partition", partition_.text()},
                     {"offset", output.log_end.value()},
                     {"high_watermark", high_watermark_.value()}});
  }
  for (const RecoveryTruncation& truncation : output.truncations) {
    may_lack_records_ |= truncation.may_be_damage;
    host_.sink.warn("recovery truncated a log", {{"partition", partition_.text()},
                                                 {"offset", truncation.at.value()},
                                                 {"bytes", truncation.size},
                                                 {"segments", truncation.segment_count},
                                                 {"reason", truncation.reason}});
  }
  topic_id_ = output.topic_id;
  log_start_ = output.log_start;
  log_end_ = output.log_end;
  epochs_ = std::move(output.epochs);
  // No file has what producers sent before their last batches. So after a rewrite the old state is the better one.
  ProducerState before = std::exchange(producers_, std::move(output.producers));

  // The job also removed the files of segments that had left the log (load_truncation.cc), and their names may be used
  // again.
  if (pending_load_.recovery_point_max().has_value()) deletions_.remove_from(*pending_load_.recovery_point_max());
  if (job.restarted()) {
    deletions_.remove_from(Offset(0));
    host_.sink.info("truncated a log fully", {{"partition", partition_.text()}, {"at", log_end_.value()}});
  }
  has_auxiliary_files_ = job.has_auxiliary_files();
  // After a clean shutdown the side file usually describes all that was found, and need not be written again.
  const bool is_side_file_current =
      dormant_.is_exact() && job.is_exact() && !plan.truncate_to.has_value() &&
      std::ranges::all_of(segments_, [](const auto& segment) { return segment->sealed(); });
  pending_load_.done();
  dormant_ = {};
  sync_.set_end(log_end_);
  pending_seal_.loaded(output.epochs_unsaved_from, std::move(output.windows));
  if (is_side_file_current) pending_seal_.clear_side_file_dirty();

  if (plan.rewrite) {
    rewrite_unsynced(plan.rewrite_end);
  } else {
    sync_.batches().clear();
  }
  if (state_ != LogState::loading) return;
  if (plan.rewrite && before.map_end() == producers_.map_end()) {
    producers_ = std::move(before);
  } else if (plan.truncate_to.has_value()) {
    producers_.merge_windows(before);
  }
  // The truncation removed the batch that holds the log start. If the log continued from an end below its start, a
  // crash would find those new batches deleted.
  if (log_end_ < log_start_) return schedule_load({.restart_at = log_start_});
  high_watermark_ = std::min(high_watermark_, log_end_);  // other records may come in the place of what was truncated
  set_state(LogState::ready);
  if (plan.then_truncate_to.value_or(log_end_) < log_end_) {
    schedule_load({.truncate_to = std::max(*plan.then_truncate_to, log_start_)});
  }
}

void Log::load_failed(IoError error) {
  const std::string what = describe(error, directory());
  // A load that lacked a descriptor or found a full disk succeeds later, and nothing is lost by trying again. But a
  // failed sync is final: the next one succeeds, and does not report what the cache dropped (file.h).
  const bool transient =
      (error == IoError::no_space && error.operation() != IoOperation::sync) || error == IoError::too_many_files;
  if (!segments_.empty() || !transient) return go_offline(what);
  // The job opens a few files at once, beside the pool.
  for (size_t closed = 0; error == IoError::too_many_files && closed < 8 && host_.files.close_one();) ++closed;
  host_.sink.warn("cannot load a log", {{"partition", partition_.text()}, {"reason", what}});
  set_state(LogState::dormant);
}

// Segments that the job left as they were keep their files, indexes and checked ranges.
void Log::install_segments(LoadJob& job) {
  LoadJob::Output& output = job.output();
  std::vector<std::unique_ptr<Segment>> segments;
  for (size_t index = 0; index < output.segments.size(); ++index) {
    const Offset base = output.segments[index].content.base();
    const auto old = std::find_if(segments_.begin(), segments_.end(),
                                  [&](const auto& segment) { return segment != nullptr && segment->base() == base; });
    if (output.kept[index] && old != segments_.end()) {
      (*old)->dirty = (*old)->syncing = false;
      host_.files.unpin((*old)->file);
      segments.push_back(std::move(*old));
      continue;
    }
    auto segment = std::make_unique<Segment>(std::move(output.segments[index]));
    // The same file, truncated, and readers may still hold slices of it. (An empty one is a new file of the same name.)
    if (old != segments_.end() && !segment->empty()) segment->served((*old)->served_end());
    // Before an unload, readers got slices of any of these files. A truncation may also have left bytes above a
    // segment's end for them.
    if (dormant_.served) segment->served(INT64_MAX);
    segments.push_back(std::move(segment));
  }
  segments_ = std::move(segments);
  removed_tombstones_end_ = settings_->compacts && segments_.size() > 1 ? active().base() : Offset(0);
  // A process that was killed may have reserved space here.
  if (!dormant_.is_exact() && active().size() > settings_->reserve_from) {
    active_segment().reserved_end = active().size();
  }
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

// After a failed sync: appends the batches that memory kept to the new file, up to `end`, and the next round syncs
// them. Producers that wait for durable_end never notice.
void Log::rewrite_unsynced(std::optional<Offset> end) {
  for (const UnsyncedBatch& batch : sync_.batches().take()) {
    const StoredBatchHeader placed = StoredBatchHeader::of(BytesView(batch.header));
    if (batch.base_offset < log_end_) continue;  // it is in the log
    if (end.has_value() && placed.last_offset >= *end) break;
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
  if (pending_load_.ended(id)) {
    loaded(finished<LoadJob>(job));
    return true;
  }
  if (seal_job_ == id) {
    seal_job_.reset();
    sealed(finished<SealJob>(job));
    maybe_start_load();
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

// --- Unloading an idle log
//
// An unload is a clean shutdown of one log: it writes what a shutdown writes, and memory keeps what a checkpoint would
// hold. A reload is like a startup after a clean shutdown, and the same rules hold. Three things differ, because the
// process continues:
//
//   Readers may still hold slices of the files. If a log was unloaded, reloaded and then truncated in place, such a reader would see
//   batches appended since. So after a reload everything in the files counts as served.
//
//   A file may extend beyond its segment's end, since an earlier truncation left bytes there for readers. A load can tell this
//   from a file that has grown, because the side file is known to be from the same moment.
//
//   The generation stays the same, since no job from before the unload is left. So the compactor, which remembers by
//   generation how far it has compacted, need not begin again.

bool Log::can_unload() const {
  if (state_ != LogState::ready || dirty() || has_running_jobs() || !read_jobs_.empty()) return false;
  if (log_end_ != synced_end() || compaction_cancelled_ != nullptr) return false;
  // Recovery drops segments below the log start that it finds in a checkpoint. This log start may not be in one yet.
  if (segments_.size() > 1 && segments_[1]->base() <= log_start_) return false;
  return deletions_.count() == 0 && !producers_.has_verifications();
}

bool Log::unload(Instant now) {
  if (!can_unload() || seal(now, true).has_value()) return false;
  const PartitionCheckpoint at = checkpoint();
  OTTLA_ASSERT(at.recovery_point == log_end_, at.recovery_point, log_end_);
  const bool served =
      std::any_of(segments_.begin(), segments_.end(), [](const auto& segment) { return segment->served_end() > 0; });
  dormant_ = DormantLog::unloaded(at, served);
  segments_ = decltype(segments_)();
  epochs_ = {};
  producers_ = ProducerState(settings_->producers_max);
  pending_seal_ = {};
  sync_.batches().clear();
  state_ = LogState::dormant;
  host_.marks.hit(Mark::unloaded);
  return true;
}

}  // namespace ottla
