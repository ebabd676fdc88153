#include "core/log/segment/segment_deletion_queue.h"

#include <algorithm>
#include <utility>

namespace ottla {

void SegmentDeletionQueue::add(Offset base, Instant due, FilePtr unsynced) {
  segments_.push_back({.base = base, .due = due, .unsynced = std::move(unsynced), .unlinking = {}});
}

bool SegmentDeletionQueue::any_between(Offset after, Offset end, const std::vector<Offset>& except) const {
  return std::any_of(segments_.begin(), segments_.end(), [&](const Entry& one) {
    return one.base > after && one.base < end && std::find(except.begin(), except.end(), one.base) == except.end();
  });
}

void SegmentDeletionQueue::take_unsynced(std::vector<FilePtr>& files) {
  for (Entry& one : segments_) {
    FilePtr file = one.unsynced != nullptr ? std::exchange(one.unsynced, nullptr) : one.unlinking.lock();
    one.unlinking.reset();
    if (file != nullptr) files.push_back(std::move(file));
  }
}

void SegmentDeletionQueue::close() {
  for (Entry& one : segments_) one.unsynced.reset();
}

SegmentDeletionQueue::ToUnlink SegmentDeletionQueue::begin_unlinking(Instant now, bool all) {
  ToUnlink due;
  for (Entry& one : segments_) {
    if (one.due > now && !all) break;
    due.bases.push_back(one.base);
    if (one.unsynced == nullptr) continue;
    one.unlinking = one.unsynced;
    due.to_close.push_back(std::exchange(one.unsynced, nullptr));
  }
  return due;
}

void SegmentDeletionQueue::unlinked(const std::vector<Offset>& bases) {
  std::erase_if(segments_,
                [&](const Entry& one) { return std::find(bases.begin(), bases.end(), one.base) != bases.end(); });
}

void SegmentDeletionQueue::unlinking_failed() {
  for (Entry& one : segments_) {
    if (one.unsynced == nullptr) one.unsynced = one.unlinking.lock();
  }
}

void SegmentDeletionQueue::remove_from(Offset base) {
  std::erase_if(segments_, [&](const Entry& one) { return one.base >= base; });
}

}  // namespace ottla
