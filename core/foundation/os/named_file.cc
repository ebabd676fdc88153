#include "core/foundation/os/named_file.h"

#include <fcntl.h>

#include <cstring>

#include "core/foundation/os/file_descriptor.h"
#include "core/foundation/os/os_error.h"

namespace ottla {

Result<std::string, std::string> read_user_file(const std::string& path, size_t size_max) {
  const auto cannot = [&] { return Failure("cannot read " + path + ": " + std::strerror(errno)); };
  const FileDescriptor file(retry_interrupted([&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC); }));
  if (!file.is_open()) return cannot();
  std::string text;
  char piece[16 * 1024];
  while (true) {
    const ssize_t size = retry_interrupted([&] { return ::read(file.number(), piece, sizeof(piece)); });
    if (size < 0) return cannot();
    if (size == 0) return text;
    text.append(piece, static_cast<size_t>(size));
    if (text.size() > size_max)
      return Failure(path + " has more than " + std::to_string(size_max / 1024) +
                     " KiB, so it cannot be the right file");
  }
}

}  // namespace ottla
