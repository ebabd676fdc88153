#include "cluster/server/embedded/ephemeral_directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "core/foundation/os/os_error.h"

namespace ottla {
namespace {

constexpr std::string_view kPrefix = "ottla-cluster-";
constexpr std::string_view kPattern = "XXXXXX";
constexpr const char* kLabel = ".ottla-ephemeral";
constexpr int kCreateAttemptsMax = 100;  // another process removes the new directory each time

using Error = EphemeralDirectory::Error;

Failure<Error> failed(const std::string& path, const IoError& cause) {
  return Failure(Error{cause, "temporary directory: cannot " + describe(cause, path)});
}

std::string parent_directory() {
  const char* tmpdir = ::getenv("TMPDIR");
  return tmpdir != nullptr && *tmpdir != '\0' ? tmpdir : "/tmp";
}

// Locks the directory; nothing when it is in use or cannot be opened.
std::optional<FileDescriptor> lock(const std::string& path) {
  FileDescriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (!directory.is_open()) return std::nullopt;
  if (retry_interrupted([&] { return ::flock(directory.number(), LOCK_EX | LOCK_NB); }) != 0) return std::nullopt;
  return directory;
}

// Whether the path still names this directory, and it belongs to this user.
bool is_same_owned_directory(const std::string& path, const FileDescriptor& directory) {
  struct stat opened{};
  struct stat named{};
  return ::fstat(directory.number(), &opened) == 0 && ::lstat(path.c_str(), &named) == 0 &&
         opened.st_dev == named.st_dev && opened.st_ino == named.st_ino && opened.st_uid == ::geteuid();
}

bool is_ephemeral_name(std::string_view name) {
  return name.size() == kPrefix.size() + kPattern.size() && name.starts_with(kPrefix);
}

// Whether Ottla created the directory: it has the label file, or is still empty.
bool is_marked_or_empty(const std::string& path) {
  std::error_code code;
  return std::filesystem::exists(path + "/" + kLabel, code) || std::filesystem::is_empty(path, code);
}

// Removes the label file last, so that a directory that was only partly removed is recognised later.
std::error_code remove_recursively(const std::string& path) {
  std::error_code code;
  for (std::filesystem::directory_iterator at(path, code), end; !code && at != end; at.increment(code)) {
    if (at->path().filename() != kLabel) std::filesystem::remove_all(at->path(), code);
    if (code) return code;
  }
  if (!code) std::filesystem::remove_all(path, code);
  return code;
}

void remove_abandoned(const std::string& parent) {
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(::opendir(parent.c_str()), ::closedir);
  if (entries == nullptr) return;  // the creation will report the reason
  while (const dirent* entry = ::readdir(entries.get())) {
    if (!is_ephemeral_name(entry->d_name)) continue;
    const std::string path = parent + "/" + entry->d_name;
    const std::optional<FileDescriptor> directory = lock(path);
    if (!directory || !is_same_owned_directory(path, *directory) || !is_marked_or_empty(path)) continue;
    (void)remove_recursively(path);  // the next process tries again
  }
}

}  // namespace

Result<EphemeralDirectory, Error> EphemeralDirectory::make() {
  std::error_code code;
  // An absolute path stays valid when the process changes its working directory.
  const std::string parent = std::filesystem::absolute(parent_directory(), code).string();
  if (code) return failed(parent_directory(), os_error(IoOperation::open, code.value()));
  remove_abandoned(parent);
  for (int attempt = 0; attempt < kCreateAttemptsMax; ++attempt) {
    std::string path = parent + "/" + std::string(kPrefix) + std::string(kPattern);
    if (::mkdtemp(path.data()) == nullptr) {
      return failed(parent, os_error(IoOperation::make_directory, errno));
    }
    FileDescriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory.is_open()) {
      if (errno == ENOENT) continue;
      const IoError cause = os_error(IoOperation::open, errno);
      ::rmdir(path.c_str());
      return failed(path, cause);
    }
    if (retry_interrupted([&] { return ::flock(directory.number(), LOCK_EX | LOCK_NB); }) != 0) {
      if (errno == EWOULDBLOCK) continue;
      const IoError cause = os_error(IoOperation::lock, errno);
      ::rmdir(path.c_str());
      return failed(path, cause);
    }
    if (!is_same_owned_directory(path, directory)) continue;
    const FileDescriptor label(::openat(directory.number(), kLabel, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    if (!label.is_open()) {
      const IoError cause = os_error(IoOperation::create, errno);
      ::rmdir(path.c_str());
      return failed(path + "/" + kLabel, cause);
    }
    return EphemeralDirectory(std::move(path), std::move(directory));
  }
  return failed(parent, IoError(IoError::locked, IoOperation::lock));
}

EphemeralDirectory::~EphemeralDirectory() { (void)remove(); }

Result<void, Error> EphemeralDirectory::remove() {
  if (!locked_.is_open()) return {};
  const std::error_code code = remove_recursively(path_);
  // Unlocks explicitly: closing the descriptor does not unlock while a forked child has a copy of it.
  ::flock(locked_.number(), LOCK_UN);
  locked_ = FileDescriptor();
  if (code) return failed(path_, os_error(IoOperation::remove_directory, code.value()));
  return {};
}

}  // namespace ottla
