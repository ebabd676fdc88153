#include "core/storage/log/load/change_job.h"

#include <algorithm>
#include <utility>

namespace ottla {

ChangeJob::ChangeJob(Disk& disk, Marks& marks, LogManifest manifest, bool is_repeated)
    : manifest_(std::move(manifest)),
      directory_{.disk = disk, .marks = marks, .name = manifest_.partition.text()},
      is_repeated_(is_repeated) {
  OTTLA_ASSERT(manifest_.status.intent != Intent::none && !manifest_.needs_import(), directory_.name);
}

// It does not list the directory, because a pass replaces each of thousands of segments.
ChangeJob::ChangeJob(Disk& disk, Marks& marks, LogManifest manifest, std::vector<Offset> originals, FilePtr overwritten)
    : ChangeJob(disk, marks, std::move(manifest), false) {
  to_unlink_ = std::move(originals);
  overwritten_ = std::move(overwritten);
  phase_ = Phase::sync_name;
}

Job::Step ChangeJob::step() {
  overwritten_.reset();
  const IoResult<Phase> next = advance();
  if (!next.ok()) error_ = next.error();
  phase_ = next.ok() ? *next : Phase::over;
  return phase_ == Phase::over ? Step::done : Step::more;
}

IoResult<ChangeJob::Phase> ChangeJob::advance() {
  switch (phase_) {
    case Phase::list: return list();
    case Phase::sync_name:
      // An import, without the journal, would find neither the originals nor what has replaced them.
      if (!to_unlink_.empty()) OTTLA_TRY_DONE(directory_.sync());
      return Phase::unlink;
    case Phase::unlink:
      if (to_unlink_.empty()) return manifest_.status.intent == Intent::truncate ? Phase::cut : Phase::sync;
      OTTLA_TRY_DONE(unlink_segment(directory_.disk, directory_.name, to_unlink_.back()));
      to_unlink_.pop_back();
      return Phase::unlink;
    case Phase::cut: OTTLA_TRY_DONE(cut_last_segment()); return Phase::sync;
    case Phase::sync: OTTLA_TRY_DONE(directory_.sync()); return Phase::note;
    case Phase::note:
      // The change must succeed on a full disk, too. The next seal writes the side file again, and reports a failure.
      if (!note_change().ok()) directory_.marks.hit(Mark::change_not_noted);
      return Phase::over;
    case Phase::over: break;
  }
  OTTLA_UNREACHABLE("a step after the last");
}

IoResult<ChangeJob::Phase> ChangeJob::list() {
  const LogStatus& status = manifest_.status;
  if (is_repeated_) {
    OTTLA_TRY(const bool is_done, has_changed_since(directory_, manifest_.topic_id, status.change_count));
    directory_.marks.hit(is_done ? Mark::intent_found_done : Mark::intent_repeated);
    if (is_done) return Phase::over;
  }
  Offset first(0);
  Offset end = kNoOffsetMax;
  if (status.intent == Intent::replace) {
    first = status.replaced;
    const auto next = std::ranges::upper_bound(manifest_.segments, first, {}, &SegmentEntry::base);
    end = next == manifest_.segments.end() ? first : next->base;
  }
  // A running log renames the file itself, at the moment when its readers change to it.
  if (status.intent == Intent::replace && is_repeated_) {
    // Compaction's file may be damaged, or a repair may have thrown it away. The originals stay then, and the load
    // reports the damage.
    const std::string path = directory_.path(first, kLogSuffix);
    const std::string cleaned = directory_.path(first, kCleanedLogSuffix);
    auto file = directory_.disk.status(cleaned);
    const bool is_renamed = !file.ok() && file.error() == IoError::not_found;
    if (is_renamed) file = directory_.disk.status(path);
    if (!file.ok() && file.error() != IoError::not_found) return Failure(file.error());
    const auto entry = std::ranges::find(manifest_.segments, first, &SegmentEntry::base);
    if (!file.ok() || entry == manifest_.segments.end() || file->size != entry->size) return Phase::over;
    if (!is_renamed) OTTLA_TRY_DONE(directory_.disk.rename(cleaned, path));
  }
  OTTLA_TRY(const PartitionFiles files, list_partition_directory(directory_));
  for (const Offset base : files.segments) {
    if (base >= first && base < end && !std::ranges::binary_search(manifest_.segments, base, {}, &SegmentEntry::base))
      to_unlink_.push_back(base);
  }
  if (status.intent == Intent::replace) return Phase::sync_name;
  for (const Offset at : files.snapshots) {
    const SegmentEntry& last = manifest_.segments.back();
    if (at > last.end || (at == last.base && last.snapshot_crc == 0))
      OTTLA_TRY_DONE(unlink_if_exists(directory_.disk, directory_.path(at, kSnapshotSuffix)));
  }
  return Phase::unlink;
}

// A file that is missing or too short stays so. The load that follows reports it.
IoResult<> ChangeJob::cut_last_segment() {
  const SegmentEntry& last = manifest_.segments.back();
  const std::string path = directory_.path(last.base, kLogSuffix);
  if (last.size == 0) {
    OTTLA_TRY_DONE(unlink_if_exists(directory_.disk, path));
    OTTLA_TRY_DONE(directory_.disk.create(path));
    return {};
  }
  const auto file = directory_.disk.open(path, Access::read_write);
  if (!file.ok()) return file.error() == IoError::not_found ? IoResult<>() : Failure(file.error());
  OTTLA_TRY(const int64_t size, (*file)->size());
  if (size > last.size) OTTLA_TRY_DONE((*file)->truncate(last.size));
  return (*file)->sync();
}

IoResult<> ChangeJob::note_change() {
  OTTLA_TRY(auto found, read_side_file(directory_, manifest_.topic_id));
  SideFileContent content = std::move(found).value_or(SideFileContent());
  if (content.change_count + 1 != manifest_.status.change_count) {
    // The windows may belong to batches that an earlier truncation has removed.
    content.snapshot_offset = Offset(-1);
    content.windows = Bytes();
  } else if (content.snapshot_offset > manifest_.end()) {
    // The windows lose their snapshot. A load still takes what they have below this offset, which no segment may have.
    content.snapshot_offset = manifest_.end();
    content.snapshot_crc = 0;
  }
  content.topic_id = manifest_.topic_id;
  content.change_count = manifest_.status.change_count;
  content.log_start = manifest_.status.log_start;
  // Appends go on during a replacement, so the manifest's end may not be durable yet.
  const bool is_truncation = manifest_.status.intent == Intent::truncate;
  content.synced_end = is_truncation ? manifest_.end() : manifest_.status.replaced;
  // Otherwise each replacement would write the summaries of all segments. The seal after the pass restores them.
  constexpr size_t kRewrittenSummariesMax = 256;
  if (!is_truncation && content.segments.size() > kRewrittenSummariesMax) content.segments.clear();
  return write_side_file(directory_, content);
}

}  // namespace ottla
