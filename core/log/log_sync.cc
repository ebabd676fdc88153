// The durability of a Log: sync rounds, failed syncs, checkpoints, and the sealing of closed segments.
#include <algorithm>
#include <utility>

#include "core/base/crc32c.h"
#include "core/log/log.h"
#include "core/log/sync/seal_job.h"
#include "core/model/limits.h"

namespace ottla {

bool Log::has_unsynced(SyncScope what) const {
  if (what == SyncScope::all) return dirty();
  if (what == SyncScope::names) return sync_.names_dirty();
  return std::any_of(segments_.begin(), segments_.end() - 1, [](const auto& segment) { return segment->dirty; });
}

SyncItem Log::sync_item(SyncScope what) {
  SyncItem item;
  item.log = number_;
  item.generation = generation_;
  item.end = synced_end();
  if (what == SyncScope::all) item.end = log_end_;
  if (what == SyncScope::closed) item.end = std::min(active().base(), log_end_);
  for (const auto& segment : segments_) {
    const bool wanted = what == SyncScope::all || (what == SyncScope::closed && segment != segments_.back());
    if (!wanted || !segment->dirty) continue;
    segment->dirty = false;
    segment->syncing = true;
    item.bases.push_back(segment->base());
    if (!segment->file.is_pinned()) {
      item.closed.paths.push_back(path_of(*segment));
      continue;
    }
    // It has been open since it was written: the system reports a failed write-back only to files that were open then.
    auto file = host_.files.use(segment->file, Access::read_write, [&] { return path_of(*segment); });
    OTTLA_ASSERT(file.ok());
    item.files.push_back(std::move(*file));
  }
  if (what != SyncScope::names) deletions_.take_unsynced(item.files);
  if (sync_.names_dirty()) item.directory = directory();
  sync_.begin(host_.files, what == SyncScope::all, item);
  return item;
}

void Log::synced(const SyncItem& item, bool succeeded) {
  sync_.ended();
  if (item.generation != generation_) return on_stale_sync(succeeded);
  const auto was_in_round = [&](const Segment& segment) {
    return std::find(item.bases.begin(), item.bases.end(), segment.base()) != item.bases.end();
  };
  for (const auto& segment : segments_) {
    if (!was_in_round(*segment)) continue;
    segment->syncing = false;
    if (succeeded && !segment->dirty) host_.files.unpin(segment->file);
  }
  if (!succeeded) return sync_failed();
  if (sync_.succeeded(item)) host_.notify_changed(*this);
  if (suspected_ == nullptr || synced_end() < suspected_->end) return;
  const auto suspected = std::move(suspected_);
  if (suspected->generation == generation_) quarantine(suspected->what);
}

// The log is waiting for this sync before it is truncated, or it was quarantined.
//
// A truncation cannot run beside a sync. It would sync the same files itself, and after a failure here that second sync
// would succeed and report nothing (file.h): batches below the truncation would count as durable that the disk never
// got. And batches appended after the truncation could have offsets below the sync's end, although only the old bytes
// there reached the disk.
void Log::on_stale_sync(bool succeeded) {
  host_.marks.hit(Mark::stale_sync_dropped);
  if (state_ != LogState::loading) return;
  const PlannedLoad planned = pending_load_.plan();
  if (succeeded || planned.restart_at.has_value()) return maybe_start_load();
  if (!sync_.can_rewrite(settings_->persisted)) {
    host_.marks.hit(Mark::failed_sync_offline);
    return go_offline("a sync failed");
  }
  // Two truncations in one: the log is truncated to its synced end, and memory's batches between that and the planned
  // truncation come back. This may be lower than the planned truncation, so the checkpoints may have to be lowered
  // further.
  schedule_load({.truncate_to = std::min(synced_end(), planned.truncate_to.value_or(synced_end())),
                 .rewrite = true,
                 .rewrite_end = planned.truncate_to});
}

void Log::sync_failed() {
  if (!sync_.can_rewrite(settings_->persisted) || sync_.record_failure()) {
    host_.marks.hit(Mark::failed_sync_offline);
    return go_offline("a sync failed");
  }
  host_.sink.warn("a sync failed, and its batches are written again",
                  {{"partition", partition_.text()}, {"from", synced_end().value()}});
  schedule_load({.truncate_to = synced_end(), .rewrite = true});
}

PartitionCheckpoint Log::checkpoint() const {
  // Recovery trusts the epochs' file up to the recovery point. Without that file it reads the epochs from the batches.
  const std::optional<Offset> epochs_from = skips_seals() ? std::nullopt : pending_seal_.epochs_from();
  const Offset recovery_point = pending_load_.bounded(std::min(synced_end(), epochs_from.value_or(synced_end())));
  const bool open = !segments_.empty();
  // Only a ready log may record its end, or a dormant one that knows it exactly. Recovery trusts that end after a clean
  // shutdown: it would truncate what lies above, and make no names and bytes below durable. But a log that nobody
  // loaded since an unclean shutdown may continue above its recovery point; and one that is loading or has failed may
  // have unsynced names and bytes.
  const bool exact = open ? state_ == LogState::ready : ends_known();
  return {.partition = partition_,
          .topic_id = topic_id_,
          // After a full truncation to a lower offset, a recovery would delete the new records below the old start.
          .log_start = std::min(log_start_, pending_load_.plan().restart_at.value_or(log_start_)),
          .recovery_point = std::max(recovery_point, Offset(0)),
          .active_base = open ? active().base() : dormant_.active_base,
          // (A log that went offline while it was rewritten may end below its start.)
          .log_end = exact ? std::max(log_end_, log_start_) : Offset(INT64_MAX),
          .high_watermark = std::min(high_watermark_, std::max(log_end_, log_start_)),
          .active_size = open ? active().size() : dormant_.active_size,
          .total_size = size(),
          .oldest = state_ == LogState::ready || !open ? oldest_segment() : std::nullopt};
}

// --- Sealing: the input of a SealJob, and what its result means

// A seal writes five files, and only saves the next load from reading the batches. For a small log that is no gain.
// With tens of thousands of them, their seals would be most of the work of a failover and of a shutdown.
bool Log::skips_seals() const {
  constexpr int64_t kUnsealedSizeMax = 256 * limits::kKiB;
  return host_.has_many_logs && !has_auxiliary_files_ && segments_.size() == 1 && active().size() <= kUnsealedSizeMax &&
         deletions_.count() == 0;
}

std::optional<JobId> Log::seal(Instant now, bool all) {
  auto job = make_seal(now, all);
  if (job == nullptr) return std::nullopt;
  on_seal_started(host_.start(number_, std::move(job)));
  return seal_job_;
}

std::unique_ptr<SealJob> Log::make_seal(Instant now, bool all) {
  if (state_ != LogState::ready || seal_job_.has_value()) return nullptr;
  if (skips_seals()) {
    if (all) release_preallocation();
    return nullptr;
  }
  SealJob::Input input;
  input.disk = &host_.disk;
  input.directory = directory();
  input.generation = generation_;
  input.durable = all;
  // A log without a single append needs no files: the next startup is as quick without them.
  const bool blank = log_start_ == log_end_ && segments_.size() == 1 && active().empty() && producers_.empty();
  const bool closes_active = all && !blank;
  if (closes_active) pending_seal_.take_snapshot(producers_, log_end_);
  if (all) release_preallocation();
  for (const auto& segment : segments_) {
    const bool active = segment == segments_.back();
    if (segment->sealed() || (active && !closes_active)) continue;
    // The side file cannot list an unsynced segment (below), and this one may leave the log before it is synced.
    if ((segment->dirty || segment->syncing) && !all) continue;
    SegmentContent& content = segment->content();
    OTTLA_ASSERT(content.indexes() != nullptr);
    content.complete_time_index();
    EncodedIndexes encoded = EncodedIndexes::of(*content.indexes());
    content.set_file_checksums(EncodedIndexes::sum(encoded.index), EncodedIndexes::sum(encoded.time_index),
                               EncodedIndexes::sum(encoded.aborted_index));
    input.indexes.emplace_back(segment->base(), std::move(encoded));
    input.segments.push_back(segment->base());
  }
  SegmentDeletionQueue::ToUnlink due = deletions_.begin_unlinking(now, all);
  input.to_unlink = std::move(due.bases);
  input.to_close = std::move(due.to_close);
  for (const auto& segment : segments_) {
    OTTLA_ASSERT(std::find(input.to_unlink.begin(), input.to_unlink.end(), segment->base()) == input.to_unlink.end(),
                 segment->base());
  }
  input.notes_to_unlink = notes_to_unlink(input.segments, input.to_unlink);
  if (input.indexes.empty() && input.to_unlink.empty() && input.notes_to_unlink.empty() &&
      !pending_seal_.has_unwritten_snapshot() && !pending_seal_.is_side_file_dirty() &&
      !pending_seal_.epochs_from().has_value()) {
    return nullptr;
  }
  BytesBuffer bytes;
  epochs_.encode(bytes);
  input.epochs = bytes.freeze();
  input.epochs_end = log_end_;
  input.side.topic_id = topic_id_;
  input.side.leader_epochs_crc = crc32c(*input.epochs);
  for (const auto& segment : segments_) {
    const bool sealed = segment->sealed() || std::find(input.segments.begin(), input.segments.end(), segment->base()) !=
                                                 input.segments.end();
    // A crash may leave less of a segment that is not synced, so recovery has to read that one.
    if (sealed && (segment->end() <= synced_end() || all)) input.side.segments.push_back(segment->content().summary());
  }
  if (const auto& snapshot = pending_seal_.snapshot(); snapshot.has_value()) {
    if (!snapshot->written) input.snapshot.emplace(snapshot->offset, snapshot->bytes);
    input.side.windows_offset = snapshot->offset;
    input.side.windows = snapshot->windows;
  }
  pending_seal_.clear_side_file_dirty();
  has_auxiliary_files_ = true;
  return std::make_unique<SealJob>(std::move(input));
}

// Compaction's replacement notes of segments that the side file will list. None while a pass runs, because it may write
// one at any moment; and none of a segment whose originals are still there.
std::vector<Offset> Log::notes_to_unlink(const std::vector<Offset>& sealing, const std::vector<Offset>& unlinking) {
  pending_seal_.listed(sealing);
  if (compaction_cancelled_ != nullptr) return {};
  std::vector<Offset> notes;
  for (size_t index = 0; index < segments_.size(); ++index) {
    const Offset base = segments_[index]->base();
    const Offset end = index + 1 < segments_.size() ? segments_[index + 1]->base() : log_end_;
    if (pending_seal_.may_have_note(base) && !deletions_.any_between(base, end, unlinking)) notes.push_back(base);
  }
  pending_seal_.notes_unlinked(notes);
  pending_seal_.remove_notes_below(segments_.front()->base());
  return notes;
}

void Log::sealed(SealJob& job) {
  const SealJob::Input& input = job.input();
  if (job.error().has_value()) {
    // The next tick tries again. Only the time that recovery takes depends on these files.
    pending_seal_.mark_side_file_dirty();
    deletions_.unlinking_failed();
    host_.sink.warn("cannot write the index and checkpoint files of a log",
                    {{"error", describe(*job.error(), input.directory)}});
    return;
  }
  deletions_.unlinked(input.to_unlink);
  if (input.generation != generation_) return pending_seal_.mark_side_file_dirty();
  for (const auto& segment : segments_) {
    if (std::find(input.segments.begin(), input.segments.end(), segment->base()) == input.segments.end()) continue;
    const auto listed = std::find_if(input.side.segments.begin(), input.side.segments.end(),
                                     [&](const SegmentSummary& summary) { return summary.base == segment->base(); });
    if (listed == input.side.segments.end()) {
      pending_seal_.mark_side_file_dirty();
    } else if (listed->size == segment->size() && listed->chunks == segment->content().checksums().all()) {
      // (Otherwise the active segment has grown since, or compaction replaced a closed one. It is written again.)
      segment->set_sealed(true);
    }
  }
  if (input.snapshot.has_value()) pending_seal_.snapshot_written(input.snapshot->first);
  pending_seal_.epochs_written(epochs_, *input.epochs, input.epochs_end);
}

}  // namespace ottla
