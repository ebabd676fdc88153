#include "core/foundation/os/posix_disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "core/foundation/os/os_error.h"
#include "core/foundation/os/posix_file.h"
#include "core/foundation/os/system.h"

namespace ottla {
namespace {

constexpr mode_t kFileMode = 0666;  // the umask reduces it, as for every program's files
constexpr mode_t kDirectoryMode = 0777;
constexpr const char* kLockName = ".lock";
constexpr const char* kLockNameInUpperCase = ".LOCK";

// A path in the form that the system takes.
std::string os_path(std::string_view path) {
  OTTLA_ASSERT(is_disk_path(path), path);
  return path.empty() ? "." : std::string(path);
}

IoResult<FileDescriptor> open_at(int directory, const char* path, int flags, IoOperation operation) {
  const int number = retry_interrupted([&] { return ::openat(directory, path, flags | O_CLOEXEC, kFileMode); });
  if (number < 0) return last_os_failure(operation);
  return FileDescriptor(number);
}

IoResult<struct stat> status_at(int directory, const char* path, IoOperation operation) {
  struct stat status{};
  if (::fstatat(directory, path, &status, 0) < 0) return last_os_failure(operation);
  return status;
}

IoResult<> sync_directory_at(int directory, const char* path) {
  OTTLA_TRY(const FileDescriptor file, open_at(directory, path, O_RDONLY | O_DIRECTORY, IoOperation::sync_directory));
  if (retry_interrupted([&] { return os::sync_file(file.number()); }) == 0) return {};
  // EINVAL is how some file systems say that they cannot sync directories.
  if (errno == EINVAL) return Failure(IoError(IoError::unsupported, IoOperation::sync_directory, EINVAL));
  return last_os_failure(IoOperation::sync_directory);
}

// Renames a directory, but never over another one. rename() alone would replace an empty directory.
IoResult<> rename_directory(int root, const char* from, const char* to) {
  if (os::rename_without_replacing(root, from, to) == 0) return {};
  if (errno != EINVAL && errno != ENOSYS) return last_os_failure(IoOperation::rename);
  // The file system does not know the flag, so look first. In the moment between look and rename, somebody else could
  // create an empty directory of that name. But only we create directories here.
  const auto there = status_at(root, to, IoOperation::rename);
  if (there.ok()) return Failure(IoError(IoError::exists, IoOperation::rename));
  if (there.error() != IoError::not_found) return Failure(there.error());
  if (::renameat(root, from, root, to) < 0) return last_os_failure(IoOperation::rename);
  return {};
}

class PosixLock final : public DirectoryLock {
 public:
  explicit PosixLock(FileDescriptor file) : file_(std::move(file)) {}
  // Unlocks explicitly. Closing the file would not unlock it while a forked child has a copy of the descriptor.
  ~PosixLock() override { ::flock(file_.number(), LOCK_UN); }

 private:
  FileDescriptor file_;
};

struct CloseDirectory {
  void operator()(DIR* directory) const { ::closedir(directory); }
};

}  // namespace

PosixDisk::PosixDisk(FileDescriptor root, std::string name, SyncMode sync_mode)
    : root_(std::move(root)), name_(std::move(name)), sync_mode_(sync_mode), sync_file_system_(os::sync_file_system) {}

IoResult<std::unique_ptr<PosixDisk>> PosixDisk::open(std::string directory, SyncMode sync_mode) {
  OTTLA_TRY(FileDescriptor root, open_at(AT_FDCWD, directory.c_str(), O_RDONLY | O_DIRECTORY, IoOperation::open));
  return std::unique_ptr<PosixDisk>(new PosixDisk(std::move(root), std::move(directory), sync_mode));
}

IoResult<std::unique_ptr<PosixDisk>> PosixDisk::open_or_create(std::string directory, SyncMode sync_mode) {
  const bool made = ::mkdir(directory.c_str(), kDirectoryMode) == 0;
  if (!made && errno != EEXIST) return last_os_failure(IoOperation::make_directory);
  if (sync_mode == SyncMode::disabled) return open(std::move(directory), sync_mode);
  // Syncs the parent even if the directory existed: we may have created it and died before this line. If others created
  // it, we may not be allowed to read its parent.
  const auto synced = sync_directory_at(AT_FDCWD, (directory + "/..").c_str());
  if (!synced.ok() && (made || synced.error() == IoError::io)) return Failure(synced.error());
  return open(std::move(directory));
}

IoResult<FilePtr> PosixDisk::create(std::string_view path) {
  const std::string at = os_path(path);
  OTTLA_TRY(FileDescriptor file, open_at(root_.number(), at.c_str(), O_RDWR | O_CREAT | O_EXCL, IoOperation::create));
  return FilePtr(
      std::make_shared<PosixFile>(std::move(file), path, Access::read_write, sync_mode_ == SyncMode::enabled));
}

IoResult<FilePtr> PosixDisk::open(std::string_view path, Access access) {
  const std::string at = os_path(path);
  const int flags = access == Access::read ? O_RDONLY : O_RDWR;
  OTTLA_TRY(FileDescriptor file, open_at(root_.number(), at.c_str(), flags, IoOperation::open));
  struct stat status{};
  if (::fstat(file.number(), &status) < 0) return last_os_failure(IoOperation::open);
  // open() succeeds for directories that are only read.
  if (!S_ISREG(status.st_mode)) return Failure(IoError(IoError::wrong_kind, IoOperation::open));
  return FilePtr(std::make_shared<PosixFile>(std::move(file), path, access, sync_mode_ == SyncMode::enabled));
}

IoResult<> PosixDisk::rename(std::string_view from, std::string_view to) {
  OTTLA_ASSERT(parent_path(from) == parent_path(to), from, to);
  const std::string old_name = os_path(from);
  const std::string new_name = os_path(to);
  OTTLA_TRY(const struct stat status, status_at(root_.number(), old_name.c_str(), IoOperation::rename));
  if (from == to) return {};
  if (S_ISDIR(status.st_mode)) return rename_directory(root_.number(), old_name.c_str(), new_name.c_str());
  if (::renameat(root_.number(), old_name.c_str(), root_.number(), new_name.c_str()) < 0) {
    return last_os_failure(IoOperation::rename);
  }
  return {};
}

IoResult<> PosixDisk::unlink(std::string_view path) {
  if (::unlinkat(root_.number(), os_path(path).c_str(), 0) < 0) return last_os_failure(IoOperation::unlink);
  return {};
}

IoResult<> PosixDisk::make_directory(std::string_view path) {
  if (::mkdirat(root_.number(), os_path(path).c_str(), kDirectoryMode) < 0) {
    return last_os_failure(IoOperation::make_directory);
  }
  return {};
}

IoResult<> PosixDisk::remove_directory(std::string_view path) {
  if (::unlinkat(root_.number(), os_path(path).c_str(), AT_REMOVEDIR) < 0) {
    return last_os_failure(IoOperation::remove_directory);
  }
  return {};
}

IoResult<std::vector<DirectoryEntry>> PosixDisk::list(std::string_view path) {
  OTTLA_TRY(FileDescriptor opened,
            open_at(root_.number(), os_path(path).c_str(), O_RDONLY | O_DIRECTORY, IoOperation::list));
  const std::unique_ptr<DIR, CloseDirectory> directory(::fdopendir(opened.number()));
  if (directory == nullptr) return last_os_failure(IoOperation::list);
  opened.release();
  std::vector<DirectoryEntry> entries;
  while (true) {
    errno = 0;  // only errno tells the end from an error
    const dirent* entry = ::readdir(directory.get());
    if (entry == nullptr) break;
    const std::string_view name = entry->d_name;
    if (name == "." || name == "..") continue;
    bool is_directory = entry->d_type == DT_DIR;
    if (entry->d_type == DT_UNKNOWN || entry->d_type == DT_LNK) {
      const auto status = status_at(::dirfd(directory.get()), entry->d_name, IoOperation::list);
      is_directory = status.ok() && S_ISDIR(status->st_mode);  // a link to nowhere counts as a file
    }
    entries.push_back({std::string(name), is_directory});
  }
  if (errno != 0) return last_os_failure(IoOperation::list);
  std::sort(entries.begin(), entries.end());
  return entries;
}

IoResult<FileStatus> PosixDisk::status(std::string_view path) {
  OTTLA_TRY(const struct stat status, status_at(root_.number(), os_path(path).c_str(), IoOperation::status));
  if (S_ISDIR(status.st_mode)) return FileStatus{.is_directory = true, .size = 0};
  return FileStatus{.is_directory = false, .size = status.st_size};
}

IoResult<> PosixDisk::sync_directory(std::string_view path) {
  if (sync_mode_ == SyncMode::disabled) return {};
  return sync_directory_at(root_.number(), os_path(path).c_str());
}

IoResult<> PosixDisk::sync_all() {
  if (sync_mode_ == SyncMode::disabled) return {};
  const std::lock_guard lock(sync_all_mutex_);
  if (retry_interrupted([&] { return sync_file_system_(root_.number()); }) == 0) return {};
  if (errno == ENOSYS) return Failure(IoError(IoError::unsupported, IoOperation::sync_all));
  ++sync_all_failures_;
  return last_os_failure(IoOperation::sync_all);
}

IoResult<DiskSpace> PosixDisk::space() {
  // Files that are open take writes even when their directory was removed. So nothing else would notice that soon.
  if (struct stat root{}; ::fstat(root_.number(), &root) == 0 && root.st_nlink == 0) {
    errno = ENOENT;
    return last_os_failure(IoOperation::space);
  }
  struct statvfs status{};
  if (retry_interrupted([&] { return ::fstatvfs(root_.number(), &status); }) < 0) {
    return last_os_failure(IoOperation::space);
  }
  const auto block = static_cast<int64_t>(status.f_frsize);
  return DiskSpace{.capacity = static_cast<int64_t>(status.f_blocks) * block,
                   .available = static_cast<int64_t>(status.f_bavail) * block};
}

IoResult<> PosixDisk::claim() {
  OTTLA_TRY(claim_, lock());
  return {};
}

IoResult<std::unique_ptr<DirectoryLock>> PosixDisk::lock() {
  if (claim_ != nullptr) return std::move(claim_);
  OTTLA_TRY(FileDescriptor file, open_at(root_.number(), kLockName, O_RDWR | O_CREAT, IoOperation::lock));
  if (retry_interrupted([&] { return ::flock(file.number(), LOCK_EX | LOCK_NB); }) < 0) {
    if (errno == EWOULDBLOCK) return Failure(IoError(IoError::locked, IoOperation::lock, errno));
    return last_os_failure(IoOperation::lock);
  }
  ignores_case_ = status_at(root_.number(), kLockNameInUpperCase, IoOperation::lock).ok();
  return std::unique_ptr<DirectoryLock>(std::make_unique<PosixLock>(std::move(file)));
}

}  // namespace ottla
