// Segments that were removed from a log and whose files await deletion: retention released them, or compaction replaced
// them. A seal unlinks them when they are due, after the side file has stopped listing them.
//
// The files of a segment that left unsynced are kept open here: recovery treats everything after a torn file as lost,
// so the next sync round covers them too. A seal that unlinks such a file closes it in its job, because that is when
// the system frees its memory; a sync that comes meanwhile still gets it.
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
  // When the first may be unlinked; never() when there is none.
  [[nodiscard]] Instant due() const { return segments_.empty() ? Instant::never() : segments_.front().due; }
  // Whether there is one inside (after, end) that `except` does not list.
  [[nodiscard]] bool any_between(Offset after, Offset end, const std::vector<Offset>& except) const;

  // Moves the unsynced files to `files`, for a sync.
  void take_unsynced(std::vector<FilePtr>& files);
  // Closes the unsynced files, because no sync will come any more.
  void close();

  // A seal begins to unlink those that are due, or all. They are taken in the order in which they left, because what
  // compaction put in the place of others must go after those.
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
