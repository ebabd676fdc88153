#include "core/storage/cleanup/compaction_plan.h"

#include <algorithm>

#include "core/storage/log/log.h"

namespace ottla {

std::vector<SegmentInfo> segment_infos(const Log& log) {
  std::vector<SegmentInfo> info;
  info.reserve(log.segments.count());
  for (size_t i = 0; i < log.segments.count(); ++i) {
    const SegmentContent& content = log.segments[i].content();
    const SegmentIndexes* indexes = content.indexes();
    info.push_back({.base = content.base(),
                    .end = i + 1 < log.segments.count() ? log.segments[i + 1].base() : log.log_end(),
                    .size = content.size(),
                    .first_timestamp = content.first_timestamp(),
                    .largest_timestamp = content.largest_timestamp(),
                    .index_size = indexes != nullptr ? static_cast<int64_t>(indexes->offsets.encoded_size())
                                                     : int64_t{content.index_checksum().size},
                    .time_index_size = indexes != nullptr ? static_cast<int64_t>(indexes->times.encoded_size())
                                                          : int64_t{content.time_index_checksum().size}});
    info.back().added_age = log.segments.added_age(info.back().end - 1);
  }
  return info;
}

CompactionRange compactable_range(std::span<const SegmentInfo> segments, Offset log_start, Offset last_stable_offset,
                                  Offset compacted_end, const LogSettings& settings, Timestamp now) {
  OTTLA_ASSERT(!segments.empty());
  CompactionRange range;
  range.first_dirty = compacted_end < log_start || compacted_end > segments.back().end ? log_start : compacted_end;
  const std::span<const SegmentInfo> closed = segments.first(segments.size() - 1);
  const Timestamp too_young = now + Duration::from_ms(-std::max<int64_t>(settings.min_compaction_lag_ms, 0));
  const Timestamp too_old = now + Duration::from_ms(-std::max<int64_t>(settings.max_compaction_lag_ms, 0));

  range.compactable_end = segments.back().base;
  for (const SegmentInfo& segment : closed) {
    const bool young = settings.min_compaction_lag_ms > 0 && segment.largest_timestamp > too_young + segment.added_age;
    if (segment.end > last_stable_offset || (young && segment.end > range.first_dirty)) {
      range.compactable_end = segment.base;
      break;
    }
  }
  for (const SegmentInfo& segment : closed) {
    const bool dirty = segment.end > range.first_dirty;
    if (segment.base >= range.compactable_end) break;
    (dirty ? range.dirty_size : range.compacted_size) += segment.size;
    if (dirty && segment.first_timestamp.ms() > 0 && segment.first_timestamp < too_old) range.overdue = true;
  }
  range.compactable_end = std::max(range.compactable_end, range.first_dirty);
  return range;
}

std::vector<SegmentGroup> group_segments(std::span<const SegmentInfo> segments, Offset end,
                                         const LogSettings& settings) {
  std::vector<SegmentGroup> groups;
  SegmentInfo sum;
  for (size_t i = 0; i < segments.size() && segments[i].base < end; ++i) {
    const SegmentInfo& next = segments[i];
    // Retention would keep the older records of a merged segment as long as the newer ones.
    const bool ages_alike = !settings.deletes || next.added_age == sum.added_age;
    const bool joins = !groups.empty() && ages_alike && sum.size + next.size <= settings.segment_size_max &&
                       sum.index_size + next.index_size <= settings.segment_index_size_max &&
                       sum.time_index_size + next.time_index_size <= settings.segment_index_size_max &&
                       next.end - sum.base <= INT32_MAX;
    if (joins) {
      groups.back().end = i + 1;
      sum.size += next.size;
      sum.index_size += next.index_size;
      sum.time_index_size += next.time_index_size;
    } else {
      groups.push_back({i, i + 1});
      sum = next;
    }
  }
  return groups;
}

}  // namespace ottla
