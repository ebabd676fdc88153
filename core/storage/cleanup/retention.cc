#include "core/storage/cleanup/retention.h"

#include "core/foundation/model/limits/audit.h"
#include "core/foundation/model/topic_name.h"
#include "core/storage/log/log.h"

namespace ottla {
namespace {

// No flood may push a recent change out of the audit log.
Duration min_age_of(const Log& log) {
  const auto& [topic, index] = log.partition();
  const bool has_changes = topic == kAuditTopic && static_cast<size_t>(index.value()) == kAuditChangesPartition;
  return has_changes ? Duration::from_ms(limits::kAuditRetentionMsMin) : Duration();
}

}  // namespace

RetentionPlan plan_retention(std::span<const SegmentInfo> segments, Offset log_start, Offset high_watermark,
                             const LogSettings& settings, Timestamp now, Duration min_age) {
  const RetentionLimits limits =
      settings.deletes ? RetentionLimits{settings.retention_ms, settings.retention_size} : RetentionLimits();
  return plan_retention(segments, log_start, high_watermark, limits, now, min_age);
}

RetentionPlan plan_retention(std::span<const SegmentInfo> segments, Offset log_start, Offset high_watermark,
                             RetentionLimits limits, Timestamp now, Duration min_age) {
  RetentionPlan plan{.log_start = log_start};
  int64_t excess = 0;
  if (limits.size >= 0) {
    for (const SegmentInfo& segment : segments) excess += segment.size;
    excess -= limits.size;
  }
  for (const SegmentInfo& segment : segments) {
    const bool active = &segment == &segments.back();
    if (segment.end > high_watermark || (active && segment.size == 0)) break;
    if (segment.end <= log_start && !active) {
      ++plan.by_log_start;
    } else if (min_age > Duration() && now - segment.largest_timestamp + segment.added_age < min_age) {
      break;
    } else if (limits.size >= 0 && excess >= segment.size) {
      ++plan.by_size;
    } else if (limits.ms >= 0 && segment.largest_timestamp >= Timestamp::from_ms(0) &&
               now - segment.largest_timestamp + segment.added_age > Duration::from_ms(limits.ms)) {
      ++plan.by_time;
    } else {
      break;
    }
    excess -= segment.size;
    plan.roll = active;
    if (segment.end > plan.log_start) plan.log_start = segment.end;
  }
  return plan;
}

bool needs_retention(const Log& dormant, Timestamp now) {
  if (!dormant.ends_known()) return true;
  if (dormant.size() == 0) return false;
  const std::optional<OldestSegment> oldest = dormant.oldest_segment();
  if (!oldest.has_value()) return true;
  const SegmentInfo info[] = {
      {.base = dormant.log_start(),
       .end = oldest->end,
       .size = oldest->size,
       .largest_timestamp = oldest->largest_timestamp,
       .added_age = dormant.segments.added_age(oldest->end - 1)},
      {.base = oldest->end, .end = dormant.log_end(), .size = dormant.size() - oldest->size},
  };
  const size_t count = oldest->end == dormant.log_end() && oldest->size == dormant.size() ? 1 : 2;
  const std::span<const SegmentInfo> known = std::span(info).first(count);
  return plan_retention(known, dormant.log_start(), dormant.log_end(), dormant.settings(), now, min_age_of(dormant))
             .count() > 0;
}

LogResult<size_t> apply_retention(Log& log, Offset high_watermark, Timestamp wall, Instant now, Marks& marks) {
  if (log.state() != LogState::ready) return Failure(LogError::not_ready);
  const RetentionPlan plan =
      plan_retention(segment_infos(log), log.log_start(), high_watermark, log.settings(), wall, min_age_of(log));
  if (plan.count() == 0) return size_t{0};
  if (plan.roll) OTTLA_TRY_DONE(log.appender.roll());
  OTTLA_TRY_DONE(log.segments.raise_log_start(plan.log_start));
  for (size_t i = 0; i < plan.by_log_start; ++i) marks.hit(Mark::retention_by_log_start);
  for (size_t i = 0; i < plan.by_size; ++i) marks.hit(Mark::retention_by_size);
  for (size_t i = 0; i < plan.by_time; ++i) marks.hit(Mark::retention_by_time);
  return log.segments.release_below_log_start(now);
}

}  // namespace ottla
