// Truncates a loaded log: removes everything at and above `truncate_to`. The plan comes first. When its segments are
// read, the changes to the partition directory follow.
//
// The log is known, so little needs to be read: the segment that will be the last, up to the truncation, and those
// before it from which producer state is replayed. Readers may still hold slices of what is truncated. Their bytes stay
// as they are: the log then continues in a new file.
#include <algorithm>

#include "core/log/load/load_changes.h"

namespace ottla {

using Kind = FileOperation::Kind;

LoadPlan plan_truncation(const std::vector<SegmentSummary>& segments, const LeaderEpochs& epochs, Offset truncate_to,
                         const std::vector<Offset>& snapshots) {
  LoadPlan plan;
  plan.trusted_end = truncate_to;
  plan.truncate_to = truncate_to;
  plan.epochs = epochs;
  for (const SegmentSummary& segment : segments) {
    // At least one segment stays. It is emptied if the truncation is at or below its base.
    if (!plan.segments.empty() && segment.base >= truncate_to) {
      plan.dropped.push_back(segment.base);
    } else {
      plan.segments.push_back({.base = segment.base, .read = false, .listed = &segment, .size_max = segment.size});
    }
  }
  plan.segments.back().read = true;
  plan.choose_snapshots(snapshots);
  return plan;
}

FileOperations changes_after_truncation(const LoadPlan& plan, const PartitionFiles& files, const Truncation& truncation,
                                        Marks& marks, LoadState& read) {
  LoadedLog& log = read.log;
  FileOperations changes;
  std::vector<Offset> dropped = plan.dropped;
  const Offset base = log.segments.back().content.base();
  const Offset end = log.segments.back().content.end();
  log.log_end = end;

  // The last segment may be one that compaction put in the place of several. If its originals stayed, they would follow
  // behind the truncation. If its replacement note stayed, recovery would drop the records that are appended there, or
  // mistake the rest
  // for damaged.
  for (const SegmentFile& file : files.segments) {
    if (file.base > base && std::find(dropped.begin(), dropped.end(), file.base) == dropped.end()) {
      changes.push_back({.kind = Kind::unlink_segment, .at = file.base});
    }
  }
  changes.push_back({.kind = Kind::unlink_note, .at = base});

  if (const int64_t size = log.segments.back().content.size(); !truncation.rewrite && size >= truncation.served_end) {
    marks.hit(Mark::truncated_in_place);
    changes.push_back({.kind = Kind::truncate_file, .at = base, .size = size});
    // An earlier truncation may have left bytes in this file for a reader. Only the base of the next segment shows that
    // they do not count. So they are removed durably before that segment is; otherwise a crash would bring them back.
    if (!dropped.empty()) sync_now(base, read, changes);
  } else {
    marks.hit(Mark::truncated_to_new_file);
    // The new file begins where the old one ends, so recovery knows that what follows in the old one does not count.
    changes.push_back({.kind = Kind::begin_file, .at = end});
    if (!dropped.empty()) changes.push_back({.kind = Kind::sync_partition_directory});
    std::erase(dropped, end);  // that one was replaced
    log.segments.back().content.complete_time_index();
    if (end == base) {
      // The old file has no batch left. It stays open only for its readers.
      log.segments.pop_back();
      log.kept.pop_back();
      std::erase(read.unsynced, base);
    }
    log.add_empty(end);
  }

  // The oldest segment is removed first, and each removal is durable before the next, so a crash leaves no gap.
  for (const Offset dropped_base : dropped) changes.push_back({.kind = Kind::unlink_segment, .at = dropped_base});
  log.epochs_unsaved_from = std::min(log.epochs_unsaved_from.value_or(end), end);
  truncate_auxiliary_state(files, end, read, changes);
  if (truncation.rewrite && !log.topic_id.is_zero()) {
    // The failed sync may have lost this file's bytes too, and its next sync would succeed without them.
    BytesBuffer bytes;
    encode_partition_metadata(log.topic_id, bytes);
    changes.push_back({.kind = Kind::write_metadata, .bytes = bytes.freeze()});
  }
  sync_replayed_segments(read, changes);
  changes.push_back({.kind = Kind::sync_partition_directory});
  changes.push_back({.kind = Kind::sync_data_directory});
  return changes;
}

}  // namespace ottla
