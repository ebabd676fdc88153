// Limits how many segment files a data directory keeps open, however many partitions and segments it has.
//
// Each segment has a PooledFile, which costs no descriptor while it is closed. Opening one more file than the limit
// closes the one that was used longest ago. Pinned files stay open: a file with unsynced bytes is pinned until they are
// synced, because the system reports a failed write-back only to files that were open. Slices keep their files open by
// themselves. They do not count here, and the code that serves them must limit them.
//
// The pool outlives its files, and is used on one loop.
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "core/io/disk.h"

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

  FilePool* pool_ = nullptr;  // while open
  PooledFile* newer_ = nullptr;
  PooledFile* older_ = nullptr;
  FilePtr file_;
  bool writable_ = false;
  bool pinned_ = false;
};

class FilePool {
 public:
  // More than `open_max` files are open only if they are pinned.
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
  // Creates a file, for adopt(). Closes others when the system has no descriptor left.
  IoResult<FilePtr> create(const std::string& path);
  // Puts a file that was just created into the pool.
  void adopt(PooledFile& file, FilePtr opened);
  // Closes the file used longest ago, for a job that failed with too_many_files. False when there is none to close.
  bool close_one();

  // A pinned file is not closed by the pool.
  void pin(PooledFile& file);
  void unpin(PooledFile& file);

  [[nodiscard]] size_t open_count() const { return open_count_; }
  [[nodiscard]] size_t pinned_count() const { return pinned_count_; }

 private:
  friend class PooledFile;

  IoResult<FilePtr> open(PooledFile& file, Access access, const std::string& path);
  void touch(PooledFile& file);
  void link(PooledFile& file);
  void unlink(PooledFile& file);
  void shrink();

  Disk& disk_;
  size_t open_max_;
  size_t open_count_ = 0;
  size_t pinned_count_ = 0;
  PooledFile* newest_ = nullptr;  // of the files that are open and not pinned
  PooledFile* oldest_ = nullptr;
};

}  // namespace ottla
