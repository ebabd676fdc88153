#include "cluster/server/node/config/data_directory.h"

#include <optional>

#include "cluster/server/node/config/isolated_sync.h"
#include "core/broker/broker.h"
#include "core/foundation/os/posix_disk.h"

namespace ottla {
namespace {

constexpr int kDirectoriesMax = 100;

std::string name_of(const std::string& first, int number) {
  return number == 1 ? first : first + "-" + std::to_string(number);
}

StartError cannot_use(const std::string& name, const IoError& error) {
  return {"log.dirs: " + describe(error, name), code_of(error)};
}

using Owner = std::optional<DirectoryOwner>;  // none: the directory is new

// Takes the directory if no running node holds it, and its owner fits.
template <class Fits>
Result<LockedDirectory, StartError> take(std::string name, std::unique_ptr<PosixDisk> disk, Fits fits) {
  const IoResult<> claimed = disk->claim();
  if (!claimed.ok() && claimed.error() == IoError::locked) return LockedDirectory();
  if (!claimed.ok()) return Failure(cannot_use(name, claimed.error()));
  OTTLA_TRY(const Owner owner, Broker::find_meta_properties({disk.get()}));
  if (!fits(owner)) return LockedDirectory();
  isolate_file_system_syncs(*disk);
  return LockedDirectory{.name = std::move(name), .disk = std::move(disk)};
}

}  // namespace

Result<LockedDirectory, StartError> lock_data_directory(const std::string& name) {
  auto disk = PosixDisk::open_or_create(name);
  if (!disk.ok()) return Failure(cannot_use(name, disk.error()));
  if (const IoResult<> claimed = (*disk)->claim(); !claimed.ok()) return Failure(cannot_use(name, claimed.error()));
  isolate_file_system_syncs(**disk);
  return LockedDirectory{.name = name, .disk = std::move(*disk)};
}

Result<LockedDirectory, StartError> find_previous_directory(const std::string& first, BrokerId node) {
  const auto is_previous = [&](const Owner& owner) {
    return owner.has_value() && owner->joined && (node == kNoBroker || owner->node == node);
  };
  for (int number = 1; number <= kDirectoriesMax; ++number) {
    std::string name = name_of(first, number);
    auto disk = PosixDisk::open(name);
    if (!disk.ok() && disk.error() == IoError::not_found) continue;
    if (!disk.ok()) return Failure(cannot_use(name, disk.error()));
    OTTLA_TRY(LockedDirectory found, take(std::move(name), std::move(*disk), is_previous));
    if (found.disk != nullptr) return found;
  }
  return LockedDirectory();
}

Result<LockedDirectory, StartError> make_new_directory(const std::string& first) {
  const auto is_new = [](const Owner& owner) { return !owner.has_value(); };
  for (int number = 1; number <= kDirectoriesMax; ++number) {
    std::string name = name_of(first, number);
    auto disk = PosixDisk::open_or_create(name);
    if (!disk.ok()) return Failure(cannot_use(name, disk.error()));
    OTTLA_TRY(LockedDirectory found, take(std::move(name), std::move(*disk), is_new));
    if (found.disk != nullptr) return found;
  }
  return Failure(StartError{"log.dirs: " + first + " and the next " + std::to_string(kDirectoriesMax - 1) +
                                " directories of that name are in use; choose another",
                            ErrorCode::bad_setting});
}

}  // namespace ottla
