// A set of byte ranges, which are merged where they touch. A segment uses it to track the verified parts of its file.
#pragma once

#include <cstdint>
#include <vector>

namespace ottla {

class ByteRanges {
 public:
  void add(int64_t start, int64_t end);
  void remove(int64_t start, int64_t end);
  // Returns the end of the range that holds `position`, or `position` itself if no range does.
  [[nodiscard]] int64_t covered_until(int64_t position) const;
  [[nodiscard]] bool covers(int64_t start, int64_t end) const { return start >= end || covered_until(start) >= end; }

 private:
  struct Range {
    int64_t start;
    int64_t end;
  };
  // The ranges are sorted, and do not touch each other.
  std::vector<Range> ranges_;
};

}  // namespace ottla
