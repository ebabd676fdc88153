// A notation for the tables in load_plan_test.cc and load_changes_test.cc.
//
//   "0..20 20..40 40..55"   three segments. Each offset is a batch of 100 bytes, so the first file has 2,000
//   "20..40+3"              the file continues for 3 more batches than the segment has
//   "20..40*"               compaction replaced the file, or was about to
#pragma once

#include <charconv>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/log/load/load_changes.h"

namespace ottla::log_testing {

inline constexpr int64_t kBatchSize = 100;

struct NotedSegment {
  int64_t base = 0;
  int64_t end = 0;
  int64_t more = 0;
  bool replaced = false;
};

inline std::vector<NotedSegment> noted(std::string_view text) {
  const auto number = [&] {
    int64_t value = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), value);
    OTTLA_ASSERT(read.ec == std::errc());
    text.remove_prefix(static_cast<size_t>(read.ptr - text.data()));
    return value;
  };
  const auto skip = [&](std::string_view sign) {
    if (!text.starts_with(sign)) return false;
    text.remove_prefix(sign.size());
    return true;
  };
  std::vector<NotedSegment> segments;
  while (!text.empty()) {
    NotedSegment segment;
    segment.base = number();
    OTTLA_ASSERT(skip(".."));
    segment.end = number();
    if (skip("+")) segment.more = number();
    segment.replaced = skip("*");
    (void)skip(" ");
    segments.push_back(segment);
  }
  return segments;
}

inline PartitionFiles directory_of(std::string_view segments, std::vector<Offset> snapshots = {}) {
  PartitionFiles files;
  files.snapshots = std::move(snapshots);
  for (const NotedSegment& segment : noted(segments)) {
    files.segments.push_back({.base = Offset(segment.base),
                              .size = (segment.end - segment.base + segment.more) * kBatchSize,
                              .replaced = segment.replaced});
  }
  return files;
}

// A segment's content with its indexes, as if it had been read.
inline SegmentContent content_of(const NotedSegment& segment) {
  static constexpr uint8_t kHead[StoredBatchHeader::kUncheckedSize] = {};
  SegmentContent content{Offset(segment.base)};
  for (int64_t at = segment.base; at < segment.end; ++at) {
    content.append({.base_offset = Offset(at),
                    .last_offset = Offset(at),
                    .largest = Timestamp::from_ms(at),
                    .unchecked = BytesView(kHead, sizeof(kHead)),
                    .size = kBatchSize},
                   4096);
  }
  return content;
}

inline std::vector<SegmentSummary> summaries_of(std::string_view segments) {
  std::vector<SegmentSummary> summaries;
  for (const NotedSegment& segment : noted(segments)) summaries.push_back(content_of(segment).summary());
  return summaries;
}

// "drop 0; take 20, read 40; producers from 40"
inline std::string text(const LoadPlan& plan) {
  std::string text;
  const auto add = [&](std::string_view word, Offset at) {
    if (!text.empty() && !text.ends_with("; ")) text += ", ";
    text += std::string(word) + " " + std::to_string(at.value());
  };
  for (const Offset base : plan.dropped) add("drop", base);
  if (!plan.dropped.empty()) text += "; ";
  if (plan.segments.empty()) return text + "start empty";
  for (const PlannedSegment& segment : plan.segments) add(segment.read ? "read" : "take", segment.base);
  text += "; ";
  add("producers from", plan.snapshots.empty() ? plan.segments.front().base : plan.snapshots.front());
  return text;
}

}  // namespace ottla::log_testing
