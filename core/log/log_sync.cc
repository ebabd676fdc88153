// A log's part in sync rounds and checkpoints, and what it does when a sync fails.
#include <algorithm>
#include <utility>

#include "core/log/log.h"

namespace ottla {

bool Log::has_unsynced(SyncWhat what) const {
  if (what == SyncWhat::all) return dirty();
  if (what == SyncWhat::names) return sync_.names_dirty();
  return std::any_of(segments_.begin(), segments_.end() - 1, [](const auto& segment) { return segment->dirty; });
}

SyncItem Log::sync_item(SyncWhat what) {
  SyncItem item;
  item.log = number_;
  item.generation = generation_;
  item.end = synced_end();
  if (what == SyncWhat::all) item.end = log_end_;
  if (what == SyncWhat::closed) item.end = std::min(active().base(), log_end_);
  for (const auto& segment : segments_) {
    const bool wanted = what == SyncWhat::all || (what == SyncWhat::closed && segment != segments_.back());
    if (!wanted || !segment->dirty) continue;
    // It has been open since it was written: the system reports a failed write-back only to files that were open then.
    auto file = host_.files.use(segment->file, Access::read_write, [&] { return path_of(*segment); });
    OTTLA_ASSERT(file.ok());
    segment->dirty = false;
    segment->syncing = true;
    item.bases.push_back(segment->base());
    item.files.push_back(std::move(*file));
  }
  if (what != SyncWhat::names) deletions_.take_unsynced(item.files);
  if (sync_.names_dirty()) item.folder = folder();
  sync_.begin(host_.files, what == SyncWhat::all, item);
  return item;
}

void Log::synced(const SyncItem& item, bool succeeded) {
  sync_.ended();
  if (item.generation != generation_) return on_stale_sync(item, succeeded);
  const auto was_in_item = [&](const Segment& segment) {
    return std::find(item.bases.begin(), item.bases.end(), segment.base()) != item.bases.end();
  };
  for (const auto& segment : segments_) {
    if (!was_in_item(*segment)) continue;
    segment->syncing = false;
    if (succeeded && !segment->dirty) host_.files.unpin(segment->file);
  }
  if (!succeeded) return sync_failed();
  if (sync_.succeeded(item)) host_.notify_changed(*this);
}

// The log is waiting for this sync before it is cut, or it was quarantined.
//
// A cut cannot run beside a sync. It would sync the same files itself, and after a failure here that second sync would
// succeed and say nothing (file.h): batches below the cut would count as durable that the disk never got. And batches
// appended after the cut could have offsets below item.end, although only the old bytes there reached the disk.
void Log::on_stale_sync(const SyncItem& item, bool succeeded) {
  host_.marks.hit(Mark::stale_sync_dropped);
  if (state_ != LogState::loading) return;
  const PlannedLoad planned = pending_load_.plan();
  if (succeeded || planned.restart_at.has_value()) return maybe_start_load();
  if (!sync_.can_rewrite(settings_->persisted)) {
    host_.marks.hit(Mark::failed_sync_offline);
    return go_offline("a sync failed");
  }
  // Two cuts in one: the log is cut to its synced end, and memory's batches between that and the planned cut come back.
  // This may be lower than the planned cut, so the checkpoints may have to be lowered further.
  schedule_load({.truncate_to = std::min(synced_end(), planned.truncate_to.value_or(synced_end())),
            .rewrite = true,
            .rewrite_end = planned.truncate_to});
}

void Log::sync_failed() {
  if (!sync_.can_rewrite(settings_->persisted) || sync_.failed_too_often()) {
    host_.marks.hit(Mark::failed_sync_offline);
    return go_offline("a sync failed");
  }
  host_.sink.warn("a sync failed, and its batches are written again",
                  {{"partition", partition_.text()}, {"from", synced_end().value()}});
  schedule_load({.truncate_to = synced_end(), .rewrite = true});
}

PartitionCheckpoint Log::checkpoint() const {
  const Offset recovery_point = pending_load_.bounded(std::min(synced_end(), unsealed_.epochs_from().value_or(synced_end())));
  const bool open = !segments_.empty();
  // Only a ready log may say where it ends, or a dormant one that knows it exactly. A start believes that end after a
  // clean stop: it would cut off what lies above, and make no names and bytes below durable. But a log that nobody
  // loaded since an unclean stop may go on above its recovery point; and one that is loading or in trouble may have
  // unsynced names and bytes.
  const bool exact = open ? state_ == LogState::ready : ends_known();
  return {.partition = partition_,
          .topic_id = topic_id_,
          .log_start = log_start_,
          .recovery_point = std::max(recovery_point, Offset(0)),
          .active_base = open ? active().base() : dormant_.active_base,
          // (A log that went offline while it was rewritten may end below its start.)
          .log_end = exact ? std::max(log_end_, log_start_) : Offset(INT64_MAX),
          .high_watermark = std::min(high_watermark_, std::max(log_end_, log_start_)),
          .active_size = open ? active().size() : dormant_.active_size,
          .total_size = size(),
          .oldest = state_ == LogState::ready || !open ? oldest_segment() : std::nullopt};
}

}  // namespace ottla
