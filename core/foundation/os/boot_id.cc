#include "core/foundation/os/boot_id.h"

#include <fcntl.h>
#include <unistd.h>

#ifdef __APPLE__
#include <sys/sysctl.h>
#endif

#include "core/foundation/os/file_descriptor.h"
#include "core/foundation/os/os_error.h"

namespace ottla {

std::string boot_id() {
#ifdef __APPLE__
  char text[64] = "";
  size_t size = sizeof(text) - 1;
  return ::sysctlbyname("kern.bootsessionuuid", text, &size, nullptr, 0) == 0 ? text : "";
#else
  const FileDescriptor file(::open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC));
  if (!file.is_open()) return {};
  char text[64];
  const auto size = retry_interrupted([&] { return ::read(file.number(), text, sizeof(text)); });
  std::string id(text, size > 0 ? static_cast<size_t>(size) : 0);
  if (!id.empty() && id.back() == '\n') id.pop_back();
  return id;
#endif
}

}  // namespace ottla
