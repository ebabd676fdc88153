// Decides which segments a log no longer needs. A pure function computes the new log start. The owner of the log then
// raises the log start and releases the segments below it (log_segments.h). Their files are deleted only when the
// journal has recorded both steps.
#pragma once

#include <cstdint>
#include <span>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/storage/cleanup/compaction_plan.h"
#include "core/storage/log/log_error.h"
#include "core/storage/log/log_settings.h"
#include "core/storage/log/marks.h"

namespace ottla {

class Log;

struct RetentionPlan {
  Offset log_start;
  // If even the active segment is deleted, the log must roll first, because the last segment determines the log end
  // offset.
  bool roll = false;
  // These count the deleted segments by the reason for their deletion.
  size_t by_log_start = 0;
  size_t by_size = 0;
  size_t by_time = 0;

  [[nodiscard]] size_t count() const { return by_log_start + by_size + by_time; }
  friend bool operator==(const RetentionPlan&, const RetentionPlan&) = default;
};

// Segments are deleted whole, the oldest first, up to the first one that must stay. A segment must stay if it reaches
// above the high watermark. A segment below the log start is deleted. Any other is deleted if it is beyond
// retention.bytes, or if its largest timestamp is more than retention.ms ago; a segment without timestamps never
// expires. Under `cleanup.policy=compact` alone only the log start counts.
// Neither size nor time deletes a segment that is younger than `min_age`.
RetentionPlan plan_retention(std::span<const SegmentInfo> segments, Offset log_start, Offset high_watermark,
                             const LogSettings& settings, Timestamp now, Duration min_age = Duration());
// The same with other limits than the log's own, for both tiers of a tiered topic.
RetentionPlan plan_retention(std::span<const SegmentInfo> segments, Offset log_start, Offset high_watermark,
                             RetentionLimits limits, Timestamp now, Duration min_age = Duration());

// Returns whether a dormant log is worth loading, because retention would delete one of its segments. The oldest
// segment decides, because it is deleted first. Returns true if that segment is unknown.
bool needs_retention(const Log& dormant, Timestamp now);

// Applies retention to a ready log. Returns the number of segments that were released.
LogResult<size_t> apply_retention(Log& log, Offset high_watermark, Timestamp wall, Instant now, Marks& marks);

}  // namespace ottla
