// A data directory of the operating system. All paths are relative to one descriptor of that directory. So if somebody
// renames the directory or mounts over it while we have it, we stay with the one that we locked.
//
// One data directory lies on one file system, which sync_all() and space() are about. A subdirectory may be a mount
// point or a symbolic link to another file system; then only sync() and sync_directory() cover it.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "core/foundation/io/disk.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla {

class PosixDisk final : public Disk {
 public:
  // disabled is for a temporary directory, which is deleted with its owner: every sync succeeds at once and does
  // nothing.
  enum class SyncMode : uint8_t { enabled, disabled };

  // Opens `directory`, a path as people give it. It must exist.
  static IoResult<std::unique_ptr<PosixDisk>> open(std::string directory, SyncMode sync_mode = SyncMode::enabled);
  // Like open(), but creates the directory durably if its parent exists.
  static IoResult<std::unique_ptr<PosixDisk>> open_or_create(std::string directory,
                                                             SyncMode sync_mode = SyncMode::enabled);

  IoResult<FilePtr> create(std::string_view path) override;
  IoResult<FilePtr> open(std::string_view path, Access access) override;
  IoResult<> rename(std::string_view from, std::string_view to) override;
  IoResult<> unlink(std::string_view path) override;
  IoResult<> make_directory(std::string_view path) override;
  IoResult<> remove_directory(std::string_view path) override;
  IoResult<std::vector<DirectoryEntry>> list(std::string_view path) override;
  IoResult<FileStatus> status(std::string_view path) override;
  IoResult<> sync_directory(std::string_view path) override;
  // One call of syncfs. `unsupported` on macOS, and before Linux 5.8, where syncfs hides errors of the device.
  IoResult<> sync_all() override;
  // sync_all() then calls this in place of os::sync_file_system(). To be set before the disk is used.
  void set_sync_file_system(int (*call)(int directory)) { sync_file_system_ = call; }
  [[nodiscard]] uint64_t sync_all_failure_count() const override { return sync_all_failures_.load(); }
  IoResult<DiskSpace> space() override;
  // An flock on the file ".lock", which is created if need be and stays there. The lock belongs to the open file, not
  // to the process. So a second owner in this process is refused like any other. And if this process is killed, a
  // forked child that has not yet executed another program keeps the directory locked.
  IoResult<std::unique_ptr<DirectoryLock>> lock() override;
  // Locks the directory for whoever calls lock() next. So a free directory can be chosen before there is somebody to
  // use it.
  IoResult<> claim();
  [[nodiscard]] bool ignores_case() const override { return ignores_case_; }
  [[nodiscard]] std::string_view name() const override { return name_; }
  // Returns the descriptor of the directory, for calls that a Disk does not have.
  [[nodiscard]] int descriptor() const { return root_.number(); }

 private:
  PosixDisk(FileDescriptor root, std::string name, SyncMode sync_mode);

  FileDescriptor root_;
  std::string name_;
  SyncMode sync_mode_;
  int (*sync_file_system_)(int directory);
  std::unique_ptr<DirectoryLock> claim_;
  std::atomic<bool> ignores_case_{false};
  std::mutex sync_all_mutex_;  // a call counts its failure before the next one begins
  std::atomic<uint64_t> sync_all_failures_{0};
};

}  // namespace ottla
