#include "core/storage/log/segment/log_segments.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/log.h"
#include "core/storage/log/load/load_job.h"
#include "core/storage/log/log.h"

namespace ottla {

size_t LogSegments::index_at(Offset offset) const {
  const auto after = std::upper_bound(segments_.begin(), segments_.end(), offset,
                                      [](Offset at, const auto& segment) { return at < segment->base(); });
  if (after == segments_.begin()) return 0;
  const auto found = std::prev(after);
  // Compaction leaves gaps: above the last batch of a segment, the next segment holds the offset.
  const auto index = static_cast<size_t>(found - segments_.begin());
  return (*found)->end() > offset ? index : index + 1;
}

Segment* LogSegments::find(Offset base) {
  const auto found = std::ranges::lower_bound(segments_, base, {}, &Segment::base);
  return found == segments_.end() || (*found)->base() != base ? nullptr : found->get();
}

std::string LogSegments::path_of(const Segment& segment) const { return log_.directory() + "/" + segment.file_name(); }

IoResult<FilePtr> LogSegments::open(Segment& segment, Access access) {
  return host_.files.use(segment.file, access, [&] { return path_of(segment); });
}

const RecordAges* LogSegments::record_ages() const {
  const TimeAdvances* advances = host_.time_advances;
  return advances == nullptr || advances->count() == 0 ? nullptr
                                                       : advances->find({log_.topic_id(), log_.partition().partition});
}

Duration LogSegments::added_age(Offset offset) const {
  const RecordAges* ages = record_ages();
  if (ages == nullptr) return {};
  if (epochs_.empty()) return log_.state() == LogState::dormant ? ages->at({}) : Duration();
  return ages->at({std::max(epochs_.at(offset), epochs_.lines().front().epoch), offset});
}

LogResult<> LogSegments::begin_epoch(LeaderEpoch epoch) {
  OTTLA_TRY_DONE(log_.check_open());
  if (epoch < epochs_.latest()) return Failure(LogError::epoch_too_old);
  if (epochs_.lines().size() == limits::kLeaderEpochsMax)
    report_limit(host_.sink, Limit::leader_epochs, log_.directory());
  if (epochs_.assign(epoch, log_end_)) log_.sealer.mark_dirty();
  return {};
}

void LogSegments::truncate_epochs(Offset end) {
  if (epochs_.truncate_end(end)) log_.sealer.mark_dirty();
}

void LogSegments::add_batch(const StoredBatchHeader& batch, LeaderEpoch epoch) {
  OTTLA_ASSERT(batch.base_offset >= log_end_, batch.base_offset, log_end_);
  Segment& segment = active();
  OTTLA_ASSERT(segment.dirty && batch.last_offset - segment.base() <= INT32_MAX, segment.base(), batch.last_offset);
  segment.append(batch, log_.settings().index_interval);
  // The first epoch begins with the log, even if compaction has removed its first batches.
  const Offset epoch_start = epochs_.empty() && log_start_ == log_end_ ? log_end_ : batch.base_offset;
  if (epoch > epochs_.latest() && epochs_.assign(epoch, epoch_start)) log_.sealer.mark_dirty();
  log_end_ = batch.last_offset + 1;
}

LogResult<> LogSegments::raise_log_start(Offset start) {
  if (start > log_end_) return Failure(LogError::offset_out_of_range);
  if (start <= log_start_) return {};
  OTTLA_TRY_DONE(log_.check_open());
  log_start_ = start;
  if (epochs_.truncate_start(start)) log_.sealer.mark_dirty();
  log_.appender.on_log_start_raised();
  log_.durability.append_record(log_.durability.begin_record(RecordKind::status), Urgency::now);
  // A parked fetch may be out of range now, and the journal may take long if the disk is full.
  host_.notify_changed(log_);
  log_.assert_invariants();
  return {};
}

// A log that is not persisted releases a segment even if it was never synced: syncs are most of what such a log costs
// under load.
size_t LogSegments::releasable_count() const {
  if (!log_.check_open().ok() || log_.compaction.is_replacing()) return 0;
  size_t count = 0;
  // The active segment always stays: it determines the log end offset.
  for (; count + 1 < segments_.size() && segments_[count + 1]->base() <= log_start_; ++count) {
    const Segment& segment = *segments_[count];
    if (segment.syncing || (log_.settings().persisted && segment.end() > log_.durability.synced_end())) break;
  }
  return count;
}

// After a crash or a truncation, only the snapshot at the first segment knows the batches below it. Without one, a retry
// of such a batch would be stored again.
size_t LogSegments::release_below_log_start(Instant now) {
  const size_t count = releasable_count();
  if (count == 0) return 0;
  Segment& first = *segments_[count];
  if (!first.may_be_first) first.may_be_first = !log_.sealer.save_producers_below(first.base(), now);
  return release_saved(now);
}

size_t LogSegments::release_saved(Instant now) {
  size_t count = releasable_count();
  while (count > 0 && !segments_[count]->may_be_first) --count;
  if (count == 0) return 0;
  for (const auto& segment : all().first(count)) {
    if (segment->dirty) host_.marks.hit(Mark::released_unsynced);
    log_.sealer.delete_segment(segment->base(), now);
  }
  segments_.erase(segments_.begin(), segments_.begin() + static_cast<ptrdiff_t>(count));
  JournalRecord& record = log_.durability.begin_record(RecordKind::release);
  record.segments.push_back(SegmentEntry::empty(segments_[0]->base(), segments_[0]->snapshot_crc));
  log_.durability.append_record(record, Urgency::now);
  log_.assert_invariants();
  log_.sealer.mark_dirty();
  if (!log_.is_metadata_log()) {
    host_.sink.info("deleted old segments",
                    {{"partition", log_.directory()}, {"segments", count}, {"log_start", log_start_.value()}});
  }
  return count;
}

std::vector<Offset> LogSegments::replace(std::unique_ptr<Segment> compacted, Offset end) {
  const Offset base = compacted->base();
  const auto first = std::ranges::lower_bound(segments_, base, {}, &Segment::base);
  const auto after = std::ranges::lower_bound(segments_, end, {}, &Segment::base);
  OTTLA_ASSERT(std::none_of(first, after, [](const auto& segment) { return segment->is_unsynced(); }), base);
  std::vector<Offset> originals;
  for (auto other = std::next(first); other != after; ++other) originals.push_back((*other)->base());
  *first = std::move(compacted);
  segments_.erase(std::next(first), after);
  return originals;
}

// Segments that a truncation has not read keep their files, indexes and checked ranges.
void LogSegments::install(LoadedLog& loaded, bool is_truncation, bool was_served) {
  const LogManifest& manifest = log_.manifest();
  OTTLA_ASSERT(loaded.segments.size() == manifest.segments.size(), loaded.segments.size(), manifest.segments.size());
  std::vector<std::unique_ptr<Segment>> segments;
  auto old = segments_.begin();
  for (size_t index = 0; index < loaded.segments.size(); ++index) {
    const Offset base = loaded.segments[index].content.base();
    while (old != segments_.end() && (*old)->base() < base) ++old;
    const bool was_there = old != segments_.end() && (*old)->base() == base;
    if (is_truncation && loaded.unread[index]) {
      OTTLA_ASSERT(was_there, base);
      (*old)->dirty = (*old)->syncing = false;
      host_.files.unpin((*old)->file);
      segments.push_back(std::move(*old++));
    } else {
      Segment& segment = *segments.emplace_back(std::make_unique<Segment>(std::move(loaded.segments[index])));
      // Readers may hold slices of the same file, also from before an unload. (An empty one is a new file.)
      if (!segment.empty()) segment.served(was_served ? INT64_MAX : was_there ? (*old)->served_end() : 0);
    }
    segments.back()->snapshot_crc = manifest.segments[index].snapshot_crc;
    segments.back()->may_be_first = false;
    OTTLA_ASSERT(segments.back()->entry() == manifest.segments[index], base);
  }
  segments_ = std::move(segments);
  log_start_ = manifest.status.log_start;
  log_end_ = manifest.end();
  epochs_ = manifest.epochs;
}

void LogSegments::unload() {
  segments_ = decltype(segments_)();
  epochs_ = {};
}

void LogSegments::trim_memory() {
  for (size_t index = 0; index + 1 < segments_.size(); ++index) {
    // Indexes stay where transactions were aborted: a compaction pass wants those of all segments at once.
    SegmentContent& content = segments_[index]->content();
    if (segments_[index]->sealed() && content.aborted_index_checksum().size == 0) content.drop_indexes();
  }
}

}  // namespace ottla
