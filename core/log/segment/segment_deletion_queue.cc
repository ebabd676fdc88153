#include "core/log/segment/segment_deletion_queue.h"

#include <algorithm>
#include <utility>

namespace ottla {

void SegmentDeletionQueue::add(Offset base, Instant due, FilePtr unsynced) {
  segments_.push_back({.base = base, .due = due, .unsynced = std::move(unsynced), .unlinking = {}});
}

bool SegmentDeletionQueue::any_between(Offset after, Offset end, const std::vector<Offset>& except) const {
  return std::any_of(segments_.begin(), segments_.end(), [&](const Entry& entry) {
    return entry.base > after && entry.base < end &&
           std::find(except.begin(), except.end(), entry.base) == except.end();
  });
}

void SegmentDeletionQueue::take_unsynced(std::vector<FilePtr>& files) {
  for (Entry& entry : segments_) {
    FilePtr file = entry.unsynced != nullptr ? std::exchange(entry.unsynced, nullptr) : entry.unlinking.lock();
    entry.unlinking.reset();
    if (file != nullptr) files.push_back(std::move(file));
  }
}

void SegmentDeletionQueue::close() {
  for (Entry& entry : segments_) entry.unsynced.reset();
}

SegmentDeletionQueue::ToUnlink SegmentDeletionQueue::begin_unlinking(Instant now, bool all) {
  ToUnlink due;
  for (Entry& entry : segments_) {
    if (entry.due > now && !all) break;
    due.bases.push_back(entry.base);
    if (entry.unsynced == nullptr) continue;
    entry.unlinking = entry.unsynced;
    due.to_close.push_back(std::exchange(entry.unsynced, nullptr));
  }
  return due;
}

void SegmentDeletionQueue::unlinked(const std::vector<Offset>& bases) {
  std::erase_if(segments_,
                [&](const Entry& entry) { return std::find(bases.begin(), bases.end(), entry.base) != bases.end(); });
}

void SegmentDeletionQueue::unlinking_failed() {
  for (Entry& entry : segments_) {
    if (entry.unsynced == nullptr) entry.unsynced = entry.unlinking.lock();
  }
}

void SegmentDeletionQueue::remove_from(Offset base) {
  std::erase_if(segments_, [&](const Entry& entry) { return entry.base >= base; });
}

}  // namespace ottla
