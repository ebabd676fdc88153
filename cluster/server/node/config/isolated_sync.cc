#include "cluster/server/node/config/isolated_sync.h"

#include <cerrno>
#include <system_error>

#include "cluster/transport/net/thread.h"
#include "core/foundation/os/system.h"

namespace ottla {
namespace {

int sync_on_isolated_thread(int directory) {
  int result = 0;
  int error = 0;
  try {
    Thread([&] {
      os::keep_only_descriptor(directory);
      result = os::sync_file_system(directory);
      error = errno;
    }).join();
  } catch (const std::system_error&) {  // the system has no thread left
    return os::sync_file_system(directory);
  }
  errno = error;
  return result;
}

}  // namespace

void isolate_file_system_syncs(PosixDisk& disk) { disk.set_sync_file_system(sync_on_isolated_thread); }

}  // namespace ottla
