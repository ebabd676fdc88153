// Lists a partition directory when a load begins. Recovery also finds leftovers there: files that were being written,
// replaced or deleted when the process ended. Each is resolved first (load_directory.cc).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/io/disk.h"
#include "core/log/files/checkpoints.h"
#include "core/log/files/segment_files.h"
#include "core/log/load/load_plan.h"
#include "core/log/marks.h"

namespace ottla {

struct PartitionDirectory {
  Disk& disk;
  Marks& marks;
  std::string name;

  [[nodiscard]] std::string path(std::string_view file) const { return name + "/" + std::string(file); }
  [[nodiscard]] std::string path(Offset base, std::string_view suffix) const {
    return segment_file_path(name, base, suffix);
  }
  IoResult<> sync() const { return disk.sync_directory(name); }
};

struct Leftover {
  OffsetFileName name;
  std::string file;
};

struct PartitionListing {
  PartitionFiles files;  // the segments' sizes are not known yet
  std::vector<Leftover> leftovers;
  bool has_auxiliary_files = false;  // any but segments and partition.metadata
};

IoResult<PartitionListing> list_partition_directory(const PartitionDirectory& directory);
// Removes a leftover or finishes what it was for, and corrects `files` to match. Names are not synced afterwards.
LoadResult<> resolve_leftover(const Leftover& leftover, const PartitionDirectory& directory, PartitionFiles& files);

}  // namespace ottla
