// A disk: one data directory with files in it. Core sees files only through this interface. The node implements it with
// the operating system; the simulator implements it with a disk that loses unsynced data in a crash.
//
// One Disk is one failure domain. A broker with several data directories has several Disks, each with its own lock,
// free space and errors, and no operation spans two of them. Disks outlive their Files, locks and jobs.
//
// Paths are relative to the data directory: names joined by '/', no empty name, no "." or "..", no '/' at either end.
// "" is the data directory itself. Any other path is a bug of the caller and asserts, so no input can name a file
// outside the directory.
//
// Threads. Any thread may call any operation at any time, and jobs do. Two operations on the same name at the same time
// happen in some order. (The simulator has one thread, so its Disk needs no locks.)
//
// Blocking. write() is a direct call, and so is a read of bytes that are in memory. These operations wait for the
// device and belong into a job: sync, sync_directory, sync_all, unlink and truncate of large files, reads of cold
// bytes. The others (create, open, rename, status, list, make_directory, remove_directory) change or read directories
// in memory once these are warm. Call them on the loop one at a time, and in a job if there are many.
//
// Durability of names. A file's own sync() makes its bytes durable. Syncing the directory that holds its name makes the
// name durable. Until sync_directory() succeeds, a crash may undo each create, rename, unlink, make_directory and
// remove_directory independently of the others. Only operations on the same name or the same file are undone in order,
// the last one first. So:
//
//   * A new file is safe after file->sync() and sync_directory(parent), in either order.
//   * A new directory is safe after sync_directory of its parent. Before that, everything in it may vanish with it,
//     even synced files.
//   * rename() is atomic: after a crash the name means the old file or the new one, never nothing. But it does not wait
//     for the new file's bytes: unless they were synced before the rename, the name may mean a file of zeros.
//   * Before an unlink, sync what it depends on: the rename that replaced the file, or the checkpoint that forgot it.
//
// whole_file.h does all this for small files.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/io/file.h"
#include "core/foundation/io/io_error.h"

namespace ottla {

struct DirectoryEntry {
  std::string name;
  bool is_directory = false;

  friend auto operator<=>(const DirectoryEntry&, const DirectoryEntry&) = default;
};

struct FileStatus {
  bool is_directory = false;
  // The size is 0 for a directory.
  int64_t size = 0;

  friend bool operator==(const FileStatus&, const FileStatus&) = default;
};

struct DiskSpace {
  int64_t capacity = 0;
  int64_t available = 0;  // for this process, which may be unprivileged
};

// Held while the data directory is ours. Destroying it releases the lock, and so does the end of the process.
class DirectoryLock {
 public:
  DirectoryLock() = default;
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;
  virtual ~DirectoryLock() = default;
};

enum class Access : uint8_t {
  read,  // write, truncate and preallocate assert
  read_write,
};

class Disk {
 public:
  Disk() = default;
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;
  virtual ~Disk() = default;

  // Creates an empty file and opens it for reading and writing; `exists` if the name is taken.
  virtual IoResult<FilePtr> create(std::string_view path) = 0;
  // Opens an existing file. The operations below find it by its name; the returned File stays the same file whatever
  // happens to the name.
  virtual IoResult<FilePtr> open(std::string_view path, Access access) = 0;

  // Gives a file or directory another name in the same directory. A rename across directories asserts: it is not atomic
  // on every system, and nothing needs it. A file that had the name `to` is replaced, but lives on for those who hold
  // it open. A directory is never replaced and replaces nothing: `exists`.
  virtual IoResult<> rename(std::string_view from, std::string_view to) = 0;
  // Removes a file's name. The bytes are freed when the last File that refers to them is closed.
  virtual IoResult<> unlink(std::string_view path) = 0;

  virtual IoResult<> make_directory(std::string_view path) = 0;    // the parent must exist
  virtual IoResult<> remove_directory(std::string_view path) = 0;  // `not_empty` if it has entries

  // Entries of a directory by name in byte order.
  virtual IoResult<std::vector<DirectoryEntry>> list(std::string_view path) = 0;
  virtual IoResult<FileStatus> status(std::string_view path) = 0;

  // Makes durable the names in this directory as they were at the call. It covers neither directories below nor the
  // bytes of files. After a failure, any of the names may be durable or not.
  virtual IoResult<> sync_directory(std::string_view path) = 0;
  // Syncs every file's bytes and every directory's names, which is cheaper than single syncs above some number of dirty
  // files. A failure does not say whose: treat it as a failed sync() of every file with unsynced bytes.
  //
  // It also covers files that were closed with unsynced bytes. But a failed write-back is reported to one call only. So
  // bytes are durable only if no call has failed since they were written: compare sync_all_failure_count().
  virtual IoResult<> sync_all() = 0;
  // How many calls of sync_all() have failed, other than with `unsupported`. It includes every call that took its error
  // before the caller's own sync_all() ended.
  [[nodiscard]] virtual uint64_t sync_all_failure_count() const { return 0; }

  virtual IoResult<DiskSpace> space() = 0;

  // Locks the data directory, or returns `locked` if another owner (in this process or any other) has it. May leave a
  // file ".lock" in the data directory.
  virtual IoResult<std::unique_ptr<DirectoryLock>> lock() = 0;

  // Whether names that differ only in case mean the same file, as they do by default on macOS. Known after lock().
  [[nodiscard]] virtual bool ignores_case() const { return false; }

  // The data directory's name for messages.
  [[nodiscard]] virtual std::string_view name() const = 0;
};

// Whether a Disk accepts `path`. It accepts "".
[[nodiscard]] bool is_disk_path(std::string_view path);
// "t-0/a.log" is in "t-0", and "t-0" is in "". `path` must not be "".
[[nodiscard]] std::string_view parent_path(std::string_view path);
[[nodiscard]] std::string_view base_name(std::string_view path);

}  // namespace ottla
