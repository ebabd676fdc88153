// Finds a data directory for a node that joins a cluster, if its settings name none. Several such nodes may run in one
// working directory. So each takes the first of ottla-data, ottla-data-2, ottla-data-3, ... that no running node holds,
// and the same command finds its data again.
//
// The directory of a node that has bootstrapped a cluster is left alone, also while that node is not running.
#pragma once

#include <memory>
#include <string>

#include "core/broker/runtime/start_error.h"
#include "core/foundation/base/result.h"
#include "core/foundation/io/disk.h"
#include "core/foundation/model/ids.h"

namespace ottla {

struct LockedDirectory {
  std::string name;
  std::unique_ptr<Disk> disk;  // locked for its next owner; null if there is no such directory
};
// Locks the named directory, and creates it if needed.
Result<LockedDirectory, StartError> lock_data_directory(const std::string& name);
// Finds a directory that `node` has used before; with kNoBroker, that of any node that has joined a cluster. `first` is
// the name of the first directory. Blocks.
Result<LockedDirectory, StartError> find_previous_directory(const std::string& first, BrokerId node);
// Finds an empty directory, or creates one.
Result<LockedDirectory, StartError> make_new_directory(const std::string& first);

}  // namespace ottla
