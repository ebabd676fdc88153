// When a log begins a new segment, and why.
#include <utility>

#include "core/log/log.h"
#include "core/model/limits.h"

namespace ottla {

LogResult<> Log::roll() {
  OTTLA_TRY_DONE(check_open());
  if (active().empty()) return {};
  return begin_segment(log_end_);
}

LogResult<> Log::maybe_roll(int64_t size, Offset first_offset, Offset last_offset, Timestamp largest,
                                 Timestamp now) {
  if (size > settings_->segment_size_max) return Failure(LogError::batch_too_large);
  OTTLA_TRY_DONE(roll_for_jump(first_offset, last_offset));
  const SegmentContent& content = active().content();
  if (content.empty()) return {};
  const auto jitter = settings_->segment_jitter_max.ms();
  // Spread by the log's number and the segment's base, so that partitions that fill alike do not all roll at once.
  const int64_t earlier = jitter > 0
                              ? static_cast<int64_t>((number_.value() * 0x9e3779b97f4a7c15U + content.base().value()) %
                                                     static_cast<uint64_t>(jitter))
                              : 0;
  const Timestamp first = content.first_timestamp();
  const Timestamp at = largest.ms() >= 0 ? largest : now;
  // Until the first round has synced the folder, the log rolls only where it must: see sync_progress.h.
  const bool may_wait =
      !sync_.folder_is_durable() && segments_.size() == 1 && content.size() + size <= limits::kSegmentSizeMax;
  if (!may_wait && content.size() + size > settings_->segment_size_max) {
    host_.marks.hit(Mark::rolled_by_size);
  } else if (static_cast<int64_t>(content.indexes()->offsets.encoded_size() + OffsetIndex::kEntrySize) >
                 settings_->segment_index_size_max ||
             static_cast<int64_t>(content.indexes()->times.encoded_size() + 2 * TimeIndex::kEntrySize) >
                 settings_->segment_index_size_max) {
    host_.marks.hit(Mark::rolled_by_index);
  } else if (!may_wait && first.ms() >= 0 && at.ms() >= 0 &&
             (at - first).ms() > settings_->segment_age_max.ms() - earlier) {
    host_.marks.hit(Mark::rolled_by_time);
  } else {
    return {};
  }
  OTTLA_TRY_DONE(begin_segment(log_end_));
  return maybe_roll(size, first_offset, last_offset, largest, now);
}

// A follower's batch may lie so far above the segment's base that an index cannot express the distance. It gets a
// segment of its own. An empty segment before it stays: by that, recovery knows that nothing is missing below the jump
// (load_tail.cc).
LogResult<> Log::roll_for_jump(Offset first_offset, Offset last_offset) {
  if (last_offset - active().base() <= INT32_MAX) return {};
  host_.marks.hit(Mark::rolled_by_offset);
  if (!active().empty()) OTTLA_TRY_DONE(begin_segment(log_end_));
  if (last_offset - active().base() <= INT32_MAX) return {};
  return begin_segment(first_offset);
}

// The active segment was begun above the log end, for a batch that could not be written. Nothing else may go into it.
bool Log::undo_jump() {
  if (active().base() <= log_end_) return true;
  OTTLA_ASSERT(active().empty() && segments_.size() > 1);
  if (!host_.disk.unlink(path_of(active())).ok()) return false;
  segments_.pop_back();
  sync_.names_changed();
  return true;
}

// The new segment's name and bytes may reach the disk while the old one's tail is unsynced, and a crash then leaves the
// old one torn below the new one's base. Recovery cuts the old segment and drops the new one with it: a batch counts
// only when every batch before it is there.
LogResult<> Log::begin_segment(Offset base) {
  auto segment = std::make_unique<Segment>(base);
  const std::string path = path_of(*segment);
  auto file = host_.files.create(path);
  if (!file.ok() && file.error() == IoError::exists) {
    // An earlier attempt to roll may have left it. It holds nothing of the log: recovery knows every file that counts.
    if (const auto gone = host_.disk.unlink(path); !gone.ok()) return Failure(LogError(gone.error()));
    file = host_.files.create(path);
  }
  if (!file.ok()) return Failure(LogError(file.error()));
  if (settings_->preallocate) {
    const auto reserved = (*file)->preallocate(settings_->segment_size_max);
    if (!reserved.ok() && reserved.error() != IoError::unsupported) {
      host_.sink.warn("cannot preallocate a segment", {{"error", describe(reserved.error(), path)}});
    }
    segment->reserved_end = settings_->segment_size_max;
  }
  if (!segments_.empty()) {
    release_preallocation();
    active_segment().content().complete_time_index();
    unsealed_.segment_closed(active().size(), producers_, log_end_);
  }
  host_.files.adopt(segment->file, std::move(*file));
  segments_.push_back(std::move(segment));
  sync_.names_changed();
  host_.on_new_segment(*this);
  return {};
}

}  // namespace ottla
