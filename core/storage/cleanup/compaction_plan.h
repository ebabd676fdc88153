// Decides which part of a log may be compacted, whether a pass is worthwhile, and which segments are merged into one.
// The functions are pure, so the same numbers give the same plan.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_settings.h"

namespace ottla {

class Log;

// The properties of a segment that retention and compaction use.
struct SegmentInfo {
  Offset base;
  // The end is the next segment's base offset, or the log end for the active segment.
  Offset end;
  int64_t size = 0;
  Timestamp first_timestamp = Timestamp::none();
  Timestamp largest_timestamp = Timestamp::none();
  int64_t index_size = 0;
  int64_t time_index_size = 0;
  // A test has added this time to the age of the segment's last record, by advancing the cluster's clock.
  Duration added_age{};
};
// Describes all segments of a ready log. The last one is the active segment.
std::vector<SegmentInfo> segment_infos(const Log& log);

struct CompactionRange {
  // Earlier passes have compacted the log below this offset.
  Offset first_dirty;
  // The compactable range always ends at a segment's base offset.
  Offset compactable_end;
  int64_t compacted_size = 0;
  int64_t dirty_size = 0;
  // Compaction is overdue if a record has waited longer than max.compaction.lag.ms.
  bool overdue = false;

  [[nodiscard]] double dirty_ratio() const {
    const int64_t total = compacted_size + dirty_size;
    return total == 0 ? 0 : static_cast<double>(dirty_size) / static_cast<double>(total);
  }
  [[nodiscard]] bool needs_compaction(double min_dirty_ratio) const {
    return dirty_size > 0 && (overdue || dirty_ratio() > min_dirty_ratio);
  }
};
// Returns the part of a log that may be compacted. It excludes the active segment, everything at or above
// `last_stable_offset`, and segments younger than min.compaction.lag.ms. If `compacted_end` lies outside the log, the
// whole log is dirty.
CompactionRange compactable_range(std::span<const SegmentInfo> segments, Offset log_start, Offset last_stable_offset,
                                  Offset compacted_end, const LogSettings& settings, Timestamp now);

// A run of segments, with the indexes [first, end), that compaction merges into one segment. A group takes as many
// segments as fit into segment.bytes, segment.index.bytes and the offset range of an index, which is 31 bits above the
// base offset.
struct SegmentGroup {
  size_t first = 0;
  size_t end = 0;

  friend bool operator==(const SegmentGroup&, const SegmentGroup&) = default;
};
std::vector<SegmentGroup> group_segments(std::span<const SegmentInfo> segments, Offset end,
                                         const LogSettings& settings);

}  // namespace ottla
