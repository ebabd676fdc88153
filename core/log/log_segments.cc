// How segments leave a log: retention releases them below the log start, and compaction replaces them.
#include <algorithm>
#include <utility>

#include "core/log/log.h"

namespace ottla {

namespace {

// How many files that left a log unsynced may stay open until they are unlinked, in addition to the pool's bound.
constexpr size_t kReleasedOpenMax = 16;
constexpr Duration kReleasedOpenFor = Duration::from_s(10);

}  // namespace

int64_t Log::size() const {
  if (segments_.empty()) return dormant_.total_size;
  int64_t total = 0;
  for (const auto& segment : segments_) total += segment->size();
  return total;
}

std::optional<OldestSegment> Log::oldest_segment() const {
  if (segments_.empty()) return dormant_.oldest;
  const Segment& oldest = *segments_.front();
  return OldestSegment{.end = segments_.size() > 1 ? segments_[1]->base() : log_end_,
                       .size = oldest.size(),
                       .largest_timestamp = oldest.content().largest_timestamp()};
}

size_t Log::segment_at(Offset offset) const {
  const auto after = std::upper_bound(segments_.begin(), segments_.end(), offset,
                                      [](Offset at, const auto& segment) { return at < segment->base(); });
  if (after == segments_.begin()) return 0;
  const auto found = std::prev(after);
  // Compaction leaves gaps: above the last batch of a segment, the next segment holds the offset.
  const auto index = static_cast<size_t>(found - segments_.begin());
  return (*found)->end() > offset ? index : index + 1;
}

IoResult<FilePtr> Log::open_segment(size_t index) {
  Segment& segment = *segments_[index];
  return host_.files.use(segment.file, Access::read, [&] { return path_of(segment); });
}

LogResult<> Log::raise_log_start(Offset start) {
  if (start > log_end_) return Failure(LogError::offset_out_of_range);
  if (start <= log_start_) return {};
  OTTLA_TRY_DONE(check_open());
  log_start_ = start;
  if (epochs_.truncate_start(start)) unsealed_.epochs_changed(start);
  producers_.truncate_start(start);
  return {};
}

size_t Log::release_below_log_start(Instant now) {
  if (state_ != LogState::ready) return 0;
  size_t count = 0;
  // The active segment always stays: it says where the log ends.
  while (segments_.size() > 1 && segments_[1]->base() <= log_start_ && can_delete(*segments_[0])) {
    schedule_deletion(*segments_[0], now);
    segments_.erase(segments_.begin());
    ++count;
  }
  if (count > 0) unsealed_.change_side_file();
  return count;
}

// A segment that was never synced can go unsynced, if nothing is promised about the disk: syncs are most of what such a
// log costs under load. But if its file is to lie there for longer, it is synced in that time like any other.
bool Log::can_delete(const Segment& segment) const {
  if (!segment.file.is_pinned()) return true;
  return !settings_->persisted && !segment.syncing && settings_->file_delete_delay <= kReleasedOpenFor &&
         deletions_.count() < kReleasedOpenMax;
}

void Log::schedule_deletion(Segment& segment, Instant now) {
  FilePtr unsynced;
  if (segment.dirty) {
    host_.marks.hit(Mark::released_unsynced);
    auto file = host_.files.use(segment.file, Access::read_write, [&] { return path_of(segment); });
    OTTLA_ASSERT(file.ok());  // it is pinned, so it is open
    unsynced = std::move(*file);
  }
  const Instant due = now + settings_->file_delete_delay;
  deletions_.add(segment.base(), due, std::move(unsynced));
  host_.condemned(*this, due);
}

std::shared_ptr<const std::atomic<bool>> Log::begin_compaction() {
  if (!seal_job_.has_value()) compaction_cancelled_ = std::make_shared<std::atomic<bool>>(false);
  return compaction_cancelled_;
}

void Log::end_compaction() {
  compaction_cancelled_.reset();
  maybe_start_load();
}

LogResult<> Log::replace_segments(uint64_t generation, Offset first, Offset end, LoadedSegment compacted, Instant now) {
  OTTLA_TRY_DONE(check_ready());
  if (generation != generation_) return Failure(LogError::not_ready);
  const auto from =
      std::find_if(segments_.begin(), segments_.end(), [&](const auto& segment) { return segment->base() == first; });
  const auto to = std::find_if(from, segments_.end(), [&](const auto& segment) { return segment->base() >= end; });
  OTTLA_ASSERT(from != segments_.end() && to != segments_.end() && from != to && compacted.content.base() == first,
               first, end);
  const std::string path = path_of(**from);
  // Until this is durable, a crash leaves the originals. After it, a crash leaves the new file, and the next start
  // removes what is left of the originals. The replacement note tells a start which of the two it is: see
  // compaction_pass.h.
  const auto renamed = host_.disk.rename(path + std::string(kCleanedSuffix), path);
  if (!renamed.ok()) return Failure(LogError(renamed.error()));
  for (auto gone = std::next(from); gone != to; ++gone) schedule_deletion(**gone, now);
  *from = std::make_unique<Segment>(std::move(compacted));
  segments_.erase(std::next(from), to);
  unsealed_.change_side_file();
  sync_.names_changed();
  become_dirty();
  return {};
}

void Log::rest() {
  sync_.batches().shrink();
  for (size_t index = 0; index + 1 < segments_.size(); ++index) {
    // Indexes stay where transactions were aborted: a compaction pass wants those of all segments at once.
    SegmentContent& content = segments_[index]->content();
    if (segments_[index]->sealed() && content.aborted_index_sum().size == 0) content.drop_indexes();
  }
}

}  // namespace ottla
