#include "core/log/load/load_changes.h"

#include <algorithm>
#include <utility>

#include "core/io/whole_file.h"
#include "core/log/files/segment_files.h"

namespace ottla {

using Kind = FileOperation::Kind;

namespace {

std::string_view reason_of(SegmentScan::Stop stop) {
  switch (stop) {
    case SegmentScan::Stop::end:
    case SegmentScan::Stop::bound: return "batches are missing before the next segment";
    case SegmentScan::Stop::zeros: return "the file has zeros in place of a batch";
    case SegmentScan::Stop::incomplete_batch: return "the file ends inside a batch";
    case SegmentScan::Stop::damaged: return "a batch has a wrong checksum or header";
    case SegmentScan::Stop::out_of_order: return "the offset or the leader epoch of a batch decreases";
  }
  OTTLA_UNREACHABLE("a stop of no kind");
}

// The files that do not count any more: those below the first segment of the log, and all behind its last batch.
std::vector<RecoveryTruncation> truncations_of(const PartitionFiles& files, const LoadedLog& log, bool last_was_read) {
  const SegmentContent& last = log.segments.back().content;
  RecoveryTruncation front{.reason = "the segments are below the log start offset", .at = files.segments.front().base};
  RecoveryTruncation tail{.reason = reason_of(log.stop), .at = last.end()};
  tail.may_be_damage = log.stop == SegmentScan::Stop::damaged || log.stop == SegmentScan::Stop::out_of_order;
  for (const SegmentFile& file : files.segments) {
    if (file.base == last.base() && last_was_read) tail.size += file.size - last.size();
    if (file.base >= log.segments.front().content.base() && file.base <= last.base()) continue;
    RecoveryTruncation& truncation = file.base > last.base() ? tail : front;
    truncation.size += file.size;
    ++truncation.segment_count;
  }
  if (tail.segment_count == 0 && log.stop == SegmentScan::Stop::end) tail.reason = "an append has failed";
  std::vector<RecoveryTruncation> truncations{front, tail};
  std::erase_if(truncations, [](const RecoveryTruncation& truncation) { return truncation.size == 0; });
  return truncations;
}

}  // namespace

FileOperations changes_after_recovery(const LoadPlan& plan, const PartitionFiles& files, Offset log_start, Marks& marks,
                                      LoadState& read) {
  LoadedLog& log = read.log;
  FileOperations changes;
  std::vector<Offset> dropped = plan.dropped;
  for (size_t index = log.segments.size(); index < plan.segments.size(); ++index) {
    dropped.push_back(plan.segments[index].base);
  }
  // If the last process was killed, the name of the checkpoint with this log start may be in the page cache alone. If a
  // power loss took it after the segments below the log start are gone, those segments would count as missing.
  if (!plan.dropped.empty()) changes.push_back({.kind = Kind::sync_data_directory});

  // The last segment's file may extend beyond its batches. No reader can have a slice of that rest, so it is truncated.
  // In the other files the rest stays. It may have batches behind the next segment's base, which show that nothing is
  // missing before that base: compaction has removed the batches there, and some of its originals are left.
  const PlannedSegment& last = plan.segments[log.segments.size() - 1];
  const SegmentContent& content = log.segments.back().content;
  log.log_end = content.end();
  log.truncations = truncations_of(files, log, last.read);
  log.exceeds_checkpoint = plan.exceeds_checkpoint;
  if (last.read && last.file_size > content.size()) {
    changes.push_back({.kind = Kind::truncate_file, .at = last.base, .size = content.size()});
    // An earlier truncation may have left bytes in this file for a reader. Only the base of the next segment shows that
    // they do not count. So they are removed durably before that segment is; otherwise a crash would bring them back.
    if (!dropped.empty()) sync_now(last.base, read, changes);
  }
  // The oldest segment is removed first, and each removal is durable before the next. So a crash leaves no gap between
  // segments, except above the trusted end. And if a file extends beyond its segment's end, the next segment is still
  // there, whose base shows where that end is.
  for (const Offset base : dropped) changes.push_back({.kind = Kind::unlink_segment, .at = base});

  if (log_start > log.log_end) {
    // Everything below the log start was durably deleted, and the batches on the disk end before it.
    std::vector<Offset> rest;
    RecoveryTruncation all{.reason = "the log ends below its log start offset",
                           .at = log.segments.front().content.base()};
    for (const LoadedSegment& segment : log.segments) {
      rest.push_back(segment.content.base());
      all.size += segment.content.size();
      ++all.segment_count;
    }
    if (all.size > 0) log.truncations.push_back(all);
    for (FileOperation& change : start_empty(log_start, rest, false, files, read)) changes.push_back(std::move(change));
    return changes;
  }
  const Offset newest = plan.exact ? log.log_end : std::min(plan.trusted_end, log.log_end);
  for (const Offset at : files.snapshots) {
    if (at > newest) marks.hit(Mark::snapshot_ahead);
  }
  truncate_auxiliary_state(files, newest, read, changes);
  // The segment may be one that compaction made. From now on the log appends to it, so its replacement note is no
  // longer true.
  changes.push_back({.kind = Kind::unlink_note, .at = last.base});
  sync_replayed_segments(read, changes);
  if (!plan.exact) {
    // A segment that a killed process created may have its name in the page cache alone, and so may the partition
    // directory.
    changes.push_back({.kind = Kind::sync_partition_directory});
    changes.push_back({.kind = Kind::sync_data_directory});
  }
  return changes;
}

FileOperations start_empty(Offset start, const std::vector<Offset>& bases, bool is_log_end, const PartitionFiles& files,
                           LoadState& read) {
  FileOperations changes;
  // The last segment shows where the log ends, so it stays until the new one is durable.
  const bool keeps_last = is_log_end && !bases.empty();
  if (keeps_last) changes.push_back({.kind = Kind::sync_partition_directory});
  for (const Offset base : bases) {
    if (!keeps_last || base != bases.back()) changes.push_back({.kind = Kind::unlink_segment, .at = base});
  }
  changes.push_back({.kind = Kind::unlink_side_file});
  for (const Offset at : files.snapshots) changes.push_back({.kind = Kind::unlink_snapshot, .at = at});
  changes.push_back({.kind = Kind::begin_file, .at = start});
  changes.push_back({.kind = Kind::sync_partition_directory});
  if (keeps_last && bases.back() != start) changes.push_back({.kind = Kind::unlink_segment, .at = bases.back()});
  changes.push_back({.kind = Kind::sync_data_directory});
  read.side_file.reset();
  read.unsynced.clear();
  LoadedLog empty;
  empty.topic_id = read.log.topic_id;
  empty.truncations = std::move(read.log.truncations);
  empty.log_start = empty.log_end = start;
  empty.epochs_unsaved_from = start;
  empty.add_empty(start);
  read.log = std::move(empty);
  return changes;
}

void truncate_auxiliary_state(const PartitionFiles& files, Offset newest_snapshot, LoadState& read,
                              FileOperations& changes) {
  LoadedLog& log = read.log;
  for (const Offset at : files.snapshots) {
    if (at > newest_snapshot) changes.push_back({.kind = Kind::unlink_snapshot, .at = at});
  }
  if (log.epochs.truncate_end(log.log_end)) {
    log.epochs_unsaved_from = std::min(log.epochs_unsaved_from.value_or(log.log_end), log.log_end);
  }
  if (!read.side_file.has_value()) return;
  SideFileContent& side_file = *read.side_file;
  // A segment that was read gets new index files, and they are not those that the side file describes.
  const size_t forgotten = std::erase_if(side_file.segments, [&](const SegmentSummary& summary) {
    if (summary.end > log.log_end) return true;
    const auto kept = std::find_if(log.segments.begin(), log.segments.end(), [&](const LoadedSegment& segment) {
      return segment.content.base() == summary.base;
    });
    return kept == log.segments.end() || !kept->sealed;
  });
  const bool windows_too = side_file.windows_offset > log.log_end;
  if (windows_too) {
    side_file.windows_offset = Offset(-1);
    side_file.windows = Bytes();
  }
  if (forgotten == 0 && !windows_too) return;
  BytesBuffer bytes;
  encode_side_file(side_file, bytes);
  changes.push_back({.kind = Kind::write_side_file, .bytes = bytes.freeze()});
}

void sync_now(Offset base, LoadState& read, FileOperations& changes) {
  changes.push_back({.kind = Kind::sync_file, .at = base});
  std::erase(read.unsynced, base);
}

void sync_replayed_segments(const LoadState& read, FileOperations& changes) {
  for (const Offset base : read.unsynced) changes.push_back({.kind = Kind::sync_file, .at = base});
}

namespace {

IoResult<> begin_file(const PartitionDirectory& directory, Offset base) {
  const std::string path = directory.path(base, kLogSuffix);
  const std::string made = path + std::string(kReplacementSuffix);
  OTTLA_TRY_DONE(unlink_if_exists(directory.disk, made));
  OTTLA_TRY_DONE(directory.disk.create(made));
  // If the replaced segment's note stayed, recovery would mistake the new segment for damaged.
  OTTLA_TRY_DONE(unlink_if_exists(directory.disk, directory.path(base, kReplacementNoteSuffix)));
  return directory.disk.rename(made, path);
}

}  // namespace

IoResult<> apply(const FileOperation& change, const PartitionDirectory& directory,
                 const std::vector<OpenSegment>& open) {
  const auto file = [&]() -> File& {
    const auto found =
        std::find_if(open.begin(), open.end(), [&](const OpenSegment& segment) { return segment.base == change.at; });
    OTTLA_ASSERT(found != open.end(), change.at);
    return *found->file;
  };
  switch (change.kind) {
    case Kind::truncate_file: return file().truncate(change.size);
    case Kind::sync_file: return file().sync();
    case Kind::begin_file: return begin_file(directory, change.at);
    case Kind::unlink_segment:
      OTTLA_TRY_DONE(unlink_segment(directory.disk, directory.name, change.at));
      return directory.sync();
    case Kind::unlink_note: {
      const std::string note = directory.path(change.at, kReplacementNoteSuffix);
      if (!directory.disk.status(note).ok()) return {};
      OTTLA_TRY_DONE(directory.disk.unlink(note));
      return directory.sync();
    }
    case Kind::unlink_snapshot: return unlink_if_exists(directory.disk, directory.path(change.at, kSnapshotSuffix));
    case Kind::unlink_side_file: return unlink_if_exists(directory.disk, directory.path(kSideFile));
    case Kind::write_side_file: return replace_file(directory.disk, directory.path(kSideFile), change.bytes);
    case Kind::write_metadata:
      return replace_file(directory.disk, directory.path(kPartitionMetadataFile), change.bytes);
    case Kind::sync_partition_directory: return directory.sync();
    case Kind::sync_data_directory: return directory.disk.sync_directory("");
  }
  OTTLA_UNREACHABLE("a change of no kind");
}

}  // namespace ottla
