#include "core/storage/log/segment/byte_ranges.h"

#include <algorithm>

namespace ottla {

void ByteRanges::add(int64_t start, int64_t end) {
  if (start >= end) return;
  // Appends extend the last range, so the common case moves nothing.
  if (!ranges_.empty() && ranges_.back().end == start) {
    ranges_.back().end = end;
    return;
  }
  const auto first = std::lower_bound(ranges_.begin(), ranges_.end(), start,
                                      [](const Range& range, int64_t at) { return range.end < at; });
  auto last = first;
  while (last != ranges_.end() && last->start <= end) {
    start = std::min(start, last->start);
    end = std::max(end, last->end);
    ++last;
  }
  if (first == last) {
    ranges_.insert(first, {start, end});
  } else {
    *first = {start, end};
    ranges_.erase(first + 1, last);
  }
}

void ByteRanges::remove(int64_t start, int64_t end) {
  const auto first = std::ranges::upper_bound(ranges_, start, {}, &Range::end);
  const auto last = std::ranges::lower_bound(first, ranges_.end(), end, {}, &Range::start);
  if (start >= end || first == last) return;
  const Range below{first->start, start};
  const Range above{end, std::prev(last)->end};
  ranges_.erase(first, last);
  add(below.start, below.end);
  add(above.start, above.end);
}

int64_t ByteRanges::covered_until(int64_t position) const {
  const auto after = std::upper_bound(ranges_.begin(), ranges_.end(), position,
                                      [](int64_t at, const Range& range) { return at < range.start; });
  if (after == ranges_.begin()) return position;
  return std::max(position, std::prev(after)->end);
}

}  // namespace ottla
