#include "core/storage/remote/plans.h"

#include <algorithm>

#include "core/storage/cleanup/retention.h"
#include "core/storage/log/log.h"

namespace ottla::remote {
namespace {

int64_t size_below(const SegmentContent& segment, Offset offset) {
  if (offset <= segment.base()) return 0;
  if (offset >= segment.end()) return segment.size();
  if (segment.indexes() != nullptr) return segment.indexes()->offsets.floor(offset).position;
  const double share =
      static_cast<double>(offset - segment.base()) / static_cast<double>(segment.end() - segment.base());
  return static_cast<int64_t>(share * static_cast<double>(segment.size()));
}

}  // namespace

std::vector<SegmentInfo> segments_between(const Log& log, Offset start, Offset end) {
  std::vector<SegmentInfo> parts;
  const size_t count = log.segments.count();
  for (size_t at = std::min(log.segments.index_at(start), count - 1); at < count && start < end; ++at) {
    const SegmentContent& content = log.segments[at].content();
    const Offset part_end = std::min(end, at + 1 < count ? log.segments[at + 1].base() : log.log_end());
    if (part_end <= start) continue;
    parts.push_back({.base = start,
                     .end = part_end,
                     .size = std::max<int64_t>(size_below(content, part_end) - size_below(content, start), 1),
                     .largest_timestamp = content.largest_timestamp(),
                     .added_age = log.segments.added_age(part_end - 1)});
    start = part_end;
  }
  return parts;
}

int64_t total_size(std::span<const SegmentInfo> segments) {
  int64_t size = 0;
  for (const SegmentInfo& segment : segments) size += segment.size;
  return size;
}

std::optional<Offset> plan_upload(const UploadInputs& inputs, const TieringSettings& settings) {
  if (!settings.copies) return std::nullopt;
  const bool is_delayed = settings.copy_lag_ms != 0 && settings.copy_lag_size != 0;
  const auto is_old = [&](Duration age) { return inputs.time_due.has_value() && age >= *inputs.time_due; };
  int64_t size_left = total_size(inputs.waiting);
  const bool takes_all = !is_delayed && (size_left >= inputs.size_due || is_old(inputs.waiting_time));
  std::optional<Offset> end;
  int64_t planned_size = 0;
  for (const SegmentInfo& segment : inputs.waiting) {
    size_left -= segment.size;
    const Duration age = inputs.wall - segment.largest_timestamp + segment.added_age;
    const bool has_lagged = !is_delayed ||
                            (settings.copy_lag_ms > 0 && age >= Duration::from_ms(settings.copy_lag_ms)) ||
                            (settings.copy_lag_size > 0 && size_left >= settings.copy_lag_size);
    // The waiting time begins anew with each leader. The timestamps cover a partition that gets no more records.
    const bool is_idle = !is_delayed && is_old(age);
    if (!takes_all && !is_idle && segment.base >= inputs.urgent_end &&
        !(segment.end <= inputs.closed_end && has_lagged))
      break;
    end = segment.end;
    // A failed upload starts over, so one upload takes no more segments than it needs to be worth its commit.
    planned_size += segment.size;
    if (planned_size >= inputs.size_due) break;
  }
  return end;
}

Offset plan_log_start(RetentionInputs inputs, RetentionLimits limits) {
  const RemoteLog& log = inputs.log;
  const RemoteSpan& all = log.root.all;
  if (!log.has_records()) {
    inputs.spans.clear();
  } else if (log.start > log.root.start) {
    // The sizes include deleted records until the next root is committed. Too small a size deletes nothing too early.
    inputs.spans = {{all.end, all.last_epoch, 0, all.largest_timestamp}};
  } else if (inputs.spans.empty()) {
    inputs.spans = {log.root.oldest};
    if (log.root.oldest.end < all.end)
      inputs.spans.push_back({all.end, all.last_epoch, all.size - log.root.oldest.size, all.largest_timestamp});
  }
  std::vector<SegmentInfo> both;
  for (const RemoteSpan& span : inputs.spans) {
    both.push_back({.base = both.empty() ? log.start : both.back().end,
                    .end = span.end,
                    .size = span.size,
                    .largest_timestamp = span.largest_timestamp,
                    .added_age = inputs.added_ages == nullptr
                                     ? Duration()
                                     : inputs.added_ages->at({span.last_epoch, span.end - 1})});
  }
  both.insert(both.end(), inputs.local.begin(), inputs.local.end());
  // This stands for an empty active segment, so that the last span is not taken for one.
  both.push_back({.base = inputs.high_watermark, .end = inputs.high_watermark});
  return plan_retention(both, log.start, inputs.high_watermark, limits, inputs.wall).log_start;
}

}  // namespace ottla::remote
