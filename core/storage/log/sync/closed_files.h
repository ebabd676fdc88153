// Files with unsynced bytes that the pool could not keep open (file_pool.h). A node with more busy partitions than
// descriptors has many of them, and its writers do not wait for that.
//
// The system may not report a failed write-back to a file that is opened later. But it reports the failure to the next
// sync of the whole disk. So these files are durable after a sync_all(), if none has failed since they were written.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/foundation/io/disk.h"

namespace ottla {

struct ClosedFiles {
  std::vector<std::string> paths;
  // Disk::sync_all_failure_count() had this value before the first unsynced write to these files.
  uint64_t sync_all_failures = 0;

  // Makes the files durable with a sync_all() of their own.
  [[nodiscard]] IoResult<> sync(Disk& disk) const {
    const auto synced = disk.sync_all();
    if (!synced.ok()) return synced.error() == IoError::unsupported ? sync_each(disk) : synced;
    if (disk.sync_all_failure_count() == sync_all_failures) return {};
    return Failure(IoError(IoError::io, IoOperation::sync));
  }

  // Opens and syncs each file, on a system without sync_all(). Such a system reports a failed write-back as long as it
  // has the file in its cache.
  [[nodiscard]] IoResult<> sync_each(Disk& disk) const {
    for (const std::string& path : paths) {
      OTTLA_TRY(const FilePtr file, disk.open(path, Access::read));
      OTTLA_TRY_DONE(file->sync());
    }
    return {};
  }
};

}  // namespace ottla
