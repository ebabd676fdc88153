#include "cluster/server/node/security/secrets_directory.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "cluster/server/node/config/divide_settings.h"
#include "cluster/server/node/security/client_config_file.h"
#include "core/foundation/model/data_directory.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/os/file_descriptor.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/system.h"

namespace ottla {
namespace {

constexpr std::string_view kNextFiles = "next";

bool fsync_directory(const std::string& path) {
  const FileDescriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory.is_open() && os::sync_file(directory.number()) == 0;
}

// The directory appears with all its files, or not at all.
Result<void, std::string> make_whole(const std::string& directory, const SecretsDirectory::Files& files) {
  const std::string next = directory + ".tmp";
  std::error_code ignored;  // mkdir() reports the error
  std::filesystem::remove_all(next, ignored);
  const auto failure = [&] { return Failure("cannot create " + directory + ": " + std::strerror(errno)); };
  if (::mkdir(next.c_str(), S_IRWXU) != 0) return failure();
  for (const auto& [file, text] : files) OTTLA_TRY_DONE(write_secret(next + "/" + std::string(file), text));
  if (std::rename(next.c_str(), directory.c_str()) != 0 || !fsync_directory(directory + "/..")) return failure();
  return {};
}

}  // namespace

SecretsDirectory::SecretsDirectory(const std::string& data_directory)
    : directory_(data_directory + "/" + std::string(kSecretsDirectoryName)) {}

bool SecretsDirectory::has(std::string_view file) const { return ::access(path(file).c_str(), F_OK) == 0; }

Result<std::string, std::string> SecretsDirectory::read(std::string_view file) const {
  return read_user_file(path(file), limits::kPropertiesSizeMax);
}

Result<void, std::string> SecretsDirectory::write(std::string_view file, const std::string& text) const {
  return write_secret(path(file), text);
}

Result<void, std::string> SecretsDirectory::remove(std::string_view file) const {
  if (::unlink(path(file).c_str()) == 0 && fsync_directory(directory_)) return {};
  return Failure("cannot remove " + path(file) + ": " + std::strerror(errno));
}

Result<void, std::string> SecretsDirectory::make(const Files& files) const { return make_whole(directory_, files); }

// The change is decided when the folder of its files appears. They move out of it one by one.
Result<void, std::string> SecretsDirectory::replace(const Files& files) const {
  OTTLA_TRY_DONE(recover());
  OTTLA_TRY_DONE(make_whole(path(kNextFiles), files));
  return recover();
}

Result<void, std::string> SecretsDirectory::recover() const {
  if (!has(kNextFiles)) return {};
  const auto failure = [](const std::string& name) {
    return Failure("cannot replace " + name + ": " + std::strerror(errno));
  };
  std::error_code error;  // rmdir() reports it
  for (std::filesystem::directory_iterator at(path(kNextFiles), error), end; !error && at != end; at.increment(error)) {
    const std::string target = path(at->path().filename().native());
    if (at->file_size(error) != 0) {
      if (std::rename(at->path().c_str(), target.c_str()) != 0) return failure(target);
      continue;
    }
    const bool is_removed = (::unlink(target.c_str()) == 0 || errno == ENOENT) && fsync_directory(directory_);
    if (!is_removed || ::unlink(at->path().c_str()) != 0) return failure(target);
  }
  if (fsync_directory(directory_) && ::rmdir(path(kNextFiles).c_str()) == 0 && fsync_directory(directory_)) return {};
  return failure(path(kNextFiles));
}

std::string secure_node_directory(const std::string& log_directory) {
  const std::string first = log_directory + "/" + node_directory_name(1);
  return SecretsDirectory(first).exists() ? first : log_directory;
}

}  // namespace ottla
