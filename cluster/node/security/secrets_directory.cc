#include "cluster/node/security/secrets_directory.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "cluster/node/config/divide_settings.h"
#include "cluster/node/security/client_config_file.h"
#include "core/model/data_directory.h"
#include "core/model/limits.h"
#include "core/os/file_descriptor.h"
#include "core/os/named_file.h"
#include "core/os/system.h"

namespace ottla {
namespace {

bool fsync_directory(const std::string& path) {
  const FileDescriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory.is_open() && os::sync_file(directory.number()) == 0;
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

Result<void, std::string> SecretsDirectory::make(const Files& files) const {
  const std::string next = directory_ + ".tmp";
  std::error_code ignored;  // mkdir() reports the error
  std::filesystem::remove_all(next, ignored);
  const auto failure = [&] { return Failure("cannot make " + directory_ + ": " + std::strerror(errno)); };
  if (::mkdir(next.c_str(), S_IRWXU) != 0) return failure();
  for (const auto& [file, text] : files) OTTLA_TRY_DONE(write_secret(next + "/" + std::string(file), text));
  if (std::rename(next.c_str(), directory_.c_str()) != 0 || !fsync_directory(path(".."))) return failure();
  return {};
}

std::string secure_node_directory(const std::string& log_directory) {
  const std::string first = log_directory + "/" + node_directory_name(1);
  return SecretsDirectory(first).exists() ? first : log_directory;
}

}  // namespace ottla
