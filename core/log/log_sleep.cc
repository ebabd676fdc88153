// How an unused log gives back what it holds (Log::sleep).
//
// A sleep is a clean stop of one log: it writes what a stop writes, and memory keeps what a checkpoint would say. A
// wake is a start after a clean stop, and the same rules hold. Three things differ, because the process goes on:
//
//   Readers may still hold slices of the files. If a log slept, woke and was then cut in place, such a reader would see
//   batches appended since. So after a wake everything in the files counts as served.
//
//   A file may go on above its segment's end, since an earlier cut left bytes there for readers. A load can tell this
//   from a file that has grown, because the side file is known to be from the same moment.
//
//   The generation stays the same, since no job from before the sleep is left. So the compactor, which remembers by
//   generation how far it has compacted, need not begin again.
#include <algorithm>
#include <utility>

#include "core/log/log.h"

namespace ottla {

bool Log::can_unload() const {
  if (state_ != LogState::ready || dirty() || waits_for_jobs() || !read_jobs_.empty()) return false;
  if (log_end_ != synced_end() || compaction_cancelled_ != nullptr) return false;
  // A start drops segments below the log start that it finds in a checkpoint. This log start may not be in one yet.
  if (segments_.size() > 1 && segments_[1]->base() <= log_start_) return false;
  return deletions_.count() == 0 && !producers_.has_verifications();
}

bool Log::sleep(Instant now) {
  if (!can_unload() || seal(now, true).has_value()) return false;
  const PartitionCheckpoint at = checkpoint();
  OTTLA_ASSERT(at.recovery_point == log_end_, at.recovery_point, log_end_);
  const bool served =
      std::any_of(segments_.begin(), segments_.end(), [](const auto& segment) { return segment->served_end() > 0; });
  dormant_ = DormantLog::unloaded(at, served);
  segments_ = decltype(segments_)();
  epochs_ = {};
  producers_ = ProducerState(settings_->producers_max);
  unsealed_ = {};
  sync_.batches() = {};
  state_ = LogState::dormant;
  host_.marks.hit(Mark::unloaded);
  return true;
}

}  // namespace ottla
