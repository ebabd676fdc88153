// Segments that were removed from a log and whose files await deletion: retention released them, or compaction replaced
// them. A seal unlinks them when they are due, after the side file has stopped listing them.
//
// The queue keeps the file of a removed segment open if it has unsynced bytes: recovery treats everything after a torn
// file as lost, so the next sync round covers them too. A seal that unlinks such a file closes it in its job, because
// that is when the system frees its memory; a sync that comes meanwhile still gets it.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "core/base/time.h"
#include "core/io/file.h"
#include "core/model/ids.h"

namespace ottla {

class SegmentDeletionQueue {
 public:
  // `unsynced`: its file, where that has bytes which were never synced.
  void add(Offset base, Instant due, FilePtr unsynced);
  [[nodiscard]] size_t count() const { return segments_.size(); }
  // Returns when the first segment may be unlinked, or never() if the queue is empty.
  [[nodiscard]] Instant due() const { return segments_.empty() ? Instant::never() : segments_.front().due; }
  // Whether a queued segment has a base in (after, end) that `except` does not list.
  [[nodiscard]] bool any_between(Offset after, Offset end, const std::vector<Offset>& except) const;

  // Moves the unsynced files to `files`, for a sync.
  void take_unsynced(std::vector<FilePtr>& files);
  // Closes the unsynced files, because no sync will come any more.
  void close();

  // A seal unlinks the segments that are due, or all of them. It takes them in the order of their removal from the log,
  // because a compacted segment must be unlinked after the segments that it replaced.
  struct ToUnlink {
    std::vector<Offset> bases;
    std::vector<FilePtr> to_close;  // the unsynced files among them
  };
  ToUnlink begin_unlinking(Instant now, bool all);
  void unlinked(const std::vector<Offset>& bases);
  void unlinking_failed();

  // A truncation removed the files from `base` on, and their names may be used again.
  void remove_from(Offset base);

 private:
  struct Entry {
    Offset base;
    Instant due;
    FilePtr unsynced;
    std::weak_ptr<File> unlinking;  // the same file, once a seal has it
  };
  std::vector<Entry> segments_;  // in the order in which they left
};

}  // namespace ottla
