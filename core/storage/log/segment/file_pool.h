// Limits how many segment files a data directory keeps open, however many partitions and segments it has.
//
// Each segment has a PooledFile, which costs no descriptor while it is closed. Opening one more file than the limit
// closes the one that was used longest ago. Two kinds of files cannot be closed that way, and each has a share:
//
//   pinned  The file has unsynced bytes. The system reports a failed write-back only to files that were open. A file
//           that gets no pin is synced with the whole disk instead (closed_files.h).
//   lent    A slice or a job holds the file. It counts until they let it go, even if the pool has closed it.
//
// The pool outlives its files, and is used on one loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/io/disk.h"

namespace ottla {

class FilePool;

class PooledFile {
 public:
  PooledFile() = default;
  PooledFile(const PooledFile&) = delete;
  PooledFile& operator=(const PooledFile&) = delete;
  ~PooledFile() { close(); }

  [[nodiscard]] bool is_open() const { return file_ != nullptr; }
  [[nodiscard]] bool is_pinned() const { return pinned_; }
  // Closes the file, and removes its pin.
  void close();

 private:
  friend class FilePool;

  // Points to the file pool while the file is open, and is null otherwise.
  FilePool* pool_ = nullptr;
  PooledFile* newer_ = nullptr;
  PooledFile* older_ = nullptr;
  FilePtr file_;
  static constexpr uint32_t kNotLent = UINT32_MAX;
  uint32_t lent_index_ = kNotLent;
  bool writable_ = false;
  bool pinned_ = false;
};

class FilePool {
 public:
  // More than `open_max` files are open only if callers pin or keep files without asking can_pin() or can_lend().
  FilePool(Disk& disk, size_t open_max) : disk_(disk), open_max_(open_max) {}
  FilePool(const FilePool&) = delete;
  FilePool& operator=(const FilePool&) = delete;
  ~FilePool();

  // Returns the file, and opens it if it is closed. `path()` returns a std::string and is called only then. A file that
  // was opened for reading is opened again when it is wanted for writing. When the system has no descriptor left, the
  // pool closes other files and tries again.
  template <class Path>
  IoResult<FilePtr> use(PooledFile& file, Access access, Path&& path) {
    if (file.is_open() && (access == Access::read || file.writable_)) {
      touch(file);
      return file.file_;
    }
    return open(file, access, path());
  }
  // Creates a file that the caller then passes to adopt(). If the system has no descriptor left, the pool closes other
  // files.
  IoResult<FilePtr> create(const std::string& path);
  // Puts a file that was just created into the pool.
  void adopt(PooledFile& file, FilePtr opened);
  // Closes the least recently used file, for a job that failed with too_many_files. Returns false if no file can be
  // closed.
  bool close_one();

  // Returns whether another file may be pinned. The pool never closes a pinned file.
  [[nodiscard]] bool can_pin() const { return pinned_count_ + std::max(lingering_count_, lent_max()) + 1 < open_max_; }
  void pin(PooledFile& file);
  void unpin(PooledFile& file);

  // Returns whether a caller may keep this file open beyond the present call. If so, the caller must call lend() once
  // the file is open, so that the pool counts it.
  [[nodiscard]] bool can_lend(const PooledFile& file);
  void lend(PooledFile& file);
  // Checks a few of the files that slices or jobs were holding, and stops counting those that are released. Call it
  // once in each turn of the event loop.
  void tick();

  [[nodiscard]] size_t open_max() const { return open_max_; }
  // Returns an upper bound on the number of open files.
  [[nodiscard]] size_t open_count() const { return open_count_ + lingering_count_; }
  [[nodiscard]] size_t pinned_count() const { return pinned_count_; }

 private:
  friend class PooledFile;

  IoResult<FilePtr> open(PooledFile& file, Access access, const std::string& path);
  void touch(PooledFile& file);
  void link(PooledFile& file);
  void unlink(PooledFile& file);
  void shrink();
  [[nodiscard]] size_t lent_max() const { return std::max<size_t>(1, open_max_ / 4); }
  // Removes an entry of lent_ if no slice or job holds its file any more. The last entry takes its place.
  bool take_back(size_t index);

  struct Lent {
    std::weak_ptr<File> file;
    // Points to the segment's PooledFile, and is null once the pool has closed the file.
    PooledFile* owner = nullptr;
  };

  Disk& disk_;
  size_t open_max_;
  size_t open_count_ = 0;
  size_t pinned_count_ = 0;
  std::vector<Lent> lent_;
  // Counts the files that the pool has closed, but that a slice or a job may still keep open.
  size_t lingering_count_ = 0;
  // tick() continues at this index of lent_.
  size_t next_lent_ = 0;
  // The flag is set if can_lend() has found no room in this turn of the event loop. It then does not search again.
  bool all_lent_ = false;
  // The open files that are not pinned form a list, in the order of their last use.
  PooledFile* newest_ = nullptr;
  PooledFile* oldest_ = nullptr;
};

}  // namespace ottla
