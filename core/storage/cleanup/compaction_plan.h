// Which part of a log may be compacted, whether a pass is worth it, and which segments are merged into one. These are
// pure functions: the same numbers give the same plan.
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
  Offset end;  // the next segment's base, or the log end for the active one
  int64_t size = 0;
  Timestamp first_timestamp = Timestamp::none();
  Timestamp largest_timestamp = Timestamp::none();
  int64_t index_size = 0;
  int64_t time_index_size = 0;
  Duration added_age{};  // of its last record: see LogSegments::added_age()
};
// All segments of a ready log; the last is the active one.
std::vector<SegmentInfo> segment_infos(const Log& log);

struct CompactionRange {
  Offset first_dirty;      // earlier passes have compacted the log below this
  Offset compactable_end;  // a segment's base
  int64_t compacted_size = 0;
  int64_t dirty_size = 0;
  bool overdue = false;  // some record waits longer than max.compaction.lag.ms

  [[nodiscard]] double dirty_ratio() const {
    const int64_t total = compacted_size + dirty_size;
    return total == 0 ? 0 : static_cast<double>(dirty_size) / static_cast<double>(total);
  }
  // Whether a pass is worth it now.
  [[nodiscard]] bool needs_compaction(double min_dirty_ratio) const {
    return dirty_size > 0 && (overdue || dirty_ratio() > min_dirty_ratio);
  }
};
// If `compacted_end` lies outside the log, everything is dirty. Compaction leaves
// alone what is at or above `last_stable_offset`, the active segment, and what is younger than min.compaction.lag.ms.
CompactionRange compactable_range(std::span<const SegmentInfo> segments, Offset log_start, Offset last_stable_offset,
                                  Offset compacted_end, const LogSettings& settings, Timestamp now);

// A run of segments, [first, end) of `segments`, that becomes one segment. It has as many as stay within segment.bytes,
// segment.index.bytes and the offsets that an index can hold, which are 31 bits above the base.
struct SegmentGroup {
  size_t first = 0;
  size_t end = 0;

  friend bool operator==(const SegmentGroup&, const SegmentGroup&) = default;
};
std::vector<SegmentGroup> group_segments(std::span<const SegmentInfo> segments, Offset end,
                                         const LogSettings& settings);

}  // namespace ottla
