// Segments that retention has released, and whose files await deletion. A seal unlinks them when they are due and the
// journal's record of their release is durable. So a segment that the journal lists and that has no file is damage.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/storage/log/journal/journal_file.h"

namespace ottla {

class SegmentDeletionQueue {
 public:
  // Queues a segment for deletion. `frame` is the frame of the journal that records the segment's release.
  void add(Offset base, Instant due, FrameNumber frame) {
    OTTLA_ASSERT(segments_.empty() || (segments_.back().base < base && segments_.back().frame <= frame), base, frame);
    segments_.push_back({.base = base, .due = due, .frame = frame});
  }
  // Notes that the journal's frames up to `durable` are durable. Returns whether that confirms the release of another
  // segment.
  bool confirm(FrameNumber durable) {
    const size_t before = confirmed_count_;
    while (confirmed_count_ < segments_.size() && segments_[confirmed_count_].frame <= durable) ++confirmed_count_;
    return confirmed_count_ > before;
  }
  [[nodiscard]] size_t count() const { return segments_.size(); }
  // Returns when the first segment may be unlinked, or never() if that is not known.
  [[nodiscard]] Instant due() const { return confirmed_count_ == 0 ? Instant::never() : segments_.front().due; }

  // Returns the bases of the segments that may be unlinked at `now`, the oldest first.
  [[nodiscard]] std::vector<Offset> due_at(Instant now) const {
    std::vector<Offset> bases;
    while (bases.size() < confirmed_count_ && segments_[bases.size()].due <= now)
      bases.push_back(segments_[bases.size()].base);
    return bases;
  }
  // Removes the first `count` segments from the queue, after their files were unlinked.
  void unlinked(size_t count) {
    OTTLA_ASSERT(count <= confirmed_count_, count, confirmed_count_);
    segments_.erase(segments_.begin(), segments_.begin() + static_cast<ptrdiff_t>(count));
    confirmed_count_ -= count;
  }

 private:
  struct Entry {
    Offset base;
    Instant due;
    FrameNumber frame;
  };
  std::vector<Entry> segments_;
  size_t confirmed_count_ = 0;
};

}  // namespace ottla
