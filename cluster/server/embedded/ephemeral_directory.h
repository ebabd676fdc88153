// A directory that is deleted with its owner: ottla-cluster-XXXXXX under TMPDIR or /tmp. A lock (flock) on the
// directory itself shows that it is in use. The system releases the lock when the process ends, however it ends. So
// make() can first remove the directories that killed processes left behind, and never touches one that is in use. Such
// directories contain the file ".ottla-ephemeral", because a user's own directory might have a similar name.
//
// Between its creation and its locking a new directory looks abandoned, and another process may remove it. make()
// notices that and creates another one.
#pragma once

#include <string>

#include "core/foundation/base/result.h"
#include "core/foundation/io/io_error.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla {

class EphemeralDirectory {
 public:
  struct Error {
    IoError cause;
    std::string text;  // what failed, where, and why
  };
  // Removes abandoned directories, then creates a new one.
  static Result<EphemeralDirectory, Error> make();
  // Deletes the directory with its content. Errors are ignored; remove() reports them.
  ~EphemeralDirectory();
  EphemeralDirectory(EphemeralDirectory&&) noexcept = default;
  EphemeralDirectory& operator=(EphemeralDirectory&&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }  // absolute
  // Deletes the directory with its content.
  Result<void, Error> remove();

 private:
  EphemeralDirectory(std::string path, FileDescriptor locked) : path_(std::move(path)), locked_(std::move(locked)) {}

  std::string path_;
  FileDescriptor locked_;
};

}  // namespace ottla
