// The leftovers that a crash or a shutdown leaves in a partition directory, a function a case.
#include "core/log/load/load_directory.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/io/whole_file.h"
#include "core/log/files/replacement_note.h"
#include "core/log/segment/segment_scan.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

bool is_finished_swap(const Leftover& leftover) {
  return leftover.name.state == kSwapSuffix && leftover.name.suffix == kLogSuffix;
}

// Reads a segment's file from its front to the end of its valid batches.
IoResult<SegmentScan> scan_whole(const FilePtr& file, Offset base, const SegmentScan::Bounds& bounds) {
  SegmentScan scan(file, base, bounds, nullptr);
  while (true) {
    OTTLA_TRY(const bool more, scan.step());
    if (!more) return IoResult<SegmentScan>(std::move(scan));
  }
}

// Kafka's compaction had written a segment that replaces one or several others, had made it durable and given it its
// ".swap" name. Then the crash came before it replaced the originals. The new file is complete, so the replacement is
// finished here. If it were dropped instead, originals that are unlinked already would be missing. A file that is not
// whole was never durable, and replaces nothing.
LoadResult<> finish_swap(Offset base, const PartitionDirectory& directory, PartitionFiles& files) {
  const std::string log = directory.path(base, kLogSuffix);
  const std::string swap = log + std::string(kSwapSuffix);
  OTTLA_TRY(FilePtr file, directory.disk.open(swap, Access::read));
  OTTLA_TRY(const SegmentScan scan, scan_whole(file, base, {}));
  OTTLA_TRY_DONE(file->sync());  // a process that was killed may have left it, and its name, in the cache alone
  file.reset();
  if (scan.stop() != SegmentScan::Stop::end) {
    directory.marks.hit(Mark::cleaned_left_behind);
    OTTLA_TRY_DONE(directory.disk.unlink(swap));
    return {};
  }
  directory.marks.hit(Mark::swap_to_finish);
  OTTLA_TRY_DONE(directory.sync());
  const Offset end = scan.content().end();
  for (const SegmentFile& segment : files.segments) {
    if (segment.base <= base || segment.base >= end) continue;
    OTTLA_TRY_DONE(unlink_segment(directory.disk, directory.name, segment.base));
  }
  // The other originals are removed first, all of them durably. Otherwise a crash could leave one of them beside the
  // new file. The new segment would then end where that original begins, and lose the records of the originals that are
  // gone.
  OTTLA_TRY_DONE(directory.sync());
  OTTLA_TRY_DONE(directory.disk.rename(swap, log));
  std::erase_if(files.segments, [&](const SegmentFile& segment_file) {
    return segment_file.base == base ||
           (segment_file.base > base && segment_file.base < end);  // an empty file ends at its base
  });
  files.segments.push_back({.base = base, .replaced = true});
  files.compacted.push_back({.base = base, .end = end});
  return {};
}

// Compaction was about to put another file in this segment's place, or had just done so, and the crash came before a
// side file that knows which was durable. Both files are whole, but the side file describes only one of them, and would
// make the other one look damaged. So the segment is read from its front, and the note is removed once the side file
// describes what was read.
//
// If the file is the new one, originals that it replaces may be left, and are removed. They still have the records that
// compaction dropped. If they counted again, a value could return whose tombstone is already gone from a later segment.
LoadResult<> resolve_replacement_note(Offset base, const PartitionDirectory& directory, PartitionFiles& files) {
  directory.marks.hit(Mark::replaced_by_compaction);
  const std::string log = directory.path(base, kLogSuffix);
  const std::string note_path = directory.path(base, kReplacementNoteSuffix);
  const auto segment = std::find_if(files.segments.begin(), files.segments.end(),
                                    [&](const SegmentFile& segment_file) { return segment_file.base == base; });
  if (segment == files.segments.end()) {
    // The segment is gone and its note was left. It must go too, because another segment may have this base one day.
    OTTLA_TRY_DONE(unlink_if_exists(directory.disk, note_path));
    return {};
  }
  segment->replaced = true;
  const auto bytes = read_whole_file(directory.disk, note_path, limits::kReplacementNoteSizeMax);
  if (!bytes.ok()) {
    if (bytes.error() == IoError::not_found || is_unreadable(bytes.error())) return {};
    return Failure(bytes.error());
  }
  const auto note = decode_replacement_note(*bytes);
  if (!note.ok()) return {};
  OTTLA_TRY(const FilePtr file, directory.disk.open(log, Access::read));
  auto found = note->files.begin();
  for (; found != note->files.end(); ++found) {
    // A truncation may have left the old file longer than its segment, with bytes that a reader had.
    OTTLA_TRY(const SegmentScan scan, scan_whole(file, base, {.size_max = found->size}));
    if (found->is(scan.content())) break;
  }
  if (found == note->files.end()) {
    // Both files were synced before the note was written.
    directory.marks.hit(Mark::damage_below_recovery_point);
    return Failure(Damage{log + " matches neither the compacted segment nor the original"});
  }
  const auto is_original = [&](const SegmentFile& segment_file) {
    return segment_file.base > base && segment_file.base < found->end;
  };
  // A process that was killed may have left the new file's name in the cache alone. If a power loss took that name when
  // the originals are gone, their records would be lost.
  if (std::any_of(files.segments.begin(), files.segments.end(), is_original)) OTTLA_TRY_DONE(directory.sync());
  for (const SegmentFile& segment_file : files.segments) {
    if (!is_original(segment_file)) continue;
    directory.marks.hit(Mark::original_left_behind);
    OTTLA_TRY_DONE(unlink_segment(directory.disk, directory.name, segment_file.base));
  }
  std::erase_if(files.segments, is_original);
  files.compacted.push_back({.base = base, .end = found->end});
  return {};
}

}  // namespace

IoResult<PartitionListing> list_partition_directory(const PartitionDirectory& directory) {
  OTTLA_TRY(const std::vector<DirectoryEntry> entries, directory.disk.list(directory.name));
  PartitionListing listing;
  for (const DirectoryEntry& entry : entries) {
    if (entry.is_directory) continue;
    listing.has_auxiliary_files |= !entry.name.ends_with(kLogSuffix) && entry.name != kPartitionMetadataFile;
    const auto name = parse_offset_file_name(entry.name);
    if (!name.has_value()) {
      if (entry.name.ends_with(kReplacementSuffix)) listing.leftovers.push_back({OffsetFileName{}, entry.name});
    } else if (!name->state.empty()) {
      listing.leftovers.push_back({*name, entry.name});
    } else if (name->suffix == kLogSuffix) {
      listing.files.segments.push_back({.base = name->base});
    } else if (name->suffix == kSnapshotSuffix) {
      listing.files.snapshots.push_back(name->base);
    }
  }
  // Swaps come first, because they decide what the other leftovers are.
  std::stable_partition(listing.leftovers.begin(), listing.leftovers.end(), is_finished_swap);
  std::sort(listing.files.snapshots.begin(), listing.files.snapshots.end(), std::greater());
  return listing;
}

// Swaps and replacement notes have their own functions. All other leftovers are unlinked: a new file counts only under
// its final name, and a file that is to be deleted left the log before it got its name.
LoadResult<> resolve_leftover(const Leftover& leftover, const PartitionDirectory& directory, PartitionFiles& files) {
  const OffsetFileName& name = leftover.name;
  if (is_finished_swap(leftover)) return finish_swap(name.base, directory, files);
  if (name.state == kSwapSuffix && name.suffix == kIndexSuffix)
    return resolve_replacement_note(name.base, directory, files);
  if (name.state == kCleanedSuffix) {
    directory.marks.hit(Mark::cleaned_left_behind);
  } else if (name.state == kDeletedSuffix) {
    directory.marks.hit(Mark::deleted_to_remove);
  } else {
    directory.marks.hit(Mark::temporary_to_remove);
  }
  OTTLA_TRY_DONE(unlink_if_exists(directory.disk, directory.path(leftover.file)));
  return {};
}

}  // namespace ottla
