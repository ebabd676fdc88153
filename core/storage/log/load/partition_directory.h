// Reads what a partition directory holds beside the batches: the list of its files, the topic's id and the side file.
#pragma once

#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/files/checksums.h"
#include "core/storage/log/files/segment_files.h"
#include "core/storage/log/marks.h"

namespace ottla {

// Damage means that durable data is missing or wrong. It is reported, and never repaired by truncation.
struct Damage {
  std::string what;
};
using LoadError = std::variant<IoError, Damage>;
template <class T = void>
using LoadResult = Result<T, LoadError>;

inline constexpr Offset kNoOffsetMax{std::numeric_limits<int64_t>::max()};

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

// A file that was being written, replaced or deleted when a process ended.
struct Leftover {
  OffsetFileName name;
  std::string file;
};

struct PartitionFiles {
  // Segments and snapshots are listed by their offsets, in ascending order.
  std::vector<Offset> segments;
  std::vector<Offset> snapshots;
  std::vector<Leftover> leftovers;
  // Auxiliary files are all files except segments and partition.metadata.
  bool has_auxiliary_files = false;
};

IoResult<PartitionFiles> list_partition_directory(const PartitionDirectory& directory);
// Removes the files that a crash has left over, and corrects `files`. If the log has no manifest (`is_import`), the
// function first finishes any compaction that Kafka had begun.
IoResult<> resolve_leftovers(const PartitionDirectory& directory, bool is_import, PartitionFiles& files);

// Reads partition.metadata and returns the topic id. `wanted` is the expected id, or zero to accept any id. A missing
// or damaged file is written again if the topic is known. An intact file is synced, unless `is_synced` is set.
LoadResult<TopicId> identify_topic(const PartitionDirectory& directory, const TopicId& wanted, bool is_synced);

// Reads ottla.sums. Returns nothing if it is missing or damaged, or belongs to another topic. A zero `topic_id` accepts
// any topic.
IoResult<std::optional<SideFileContent>> read_side_file(const PartitionDirectory& directory, const TopicId& topic_id);
IoResult<> write_side_file(const PartitionDirectory& directory, const SideFileContent& content);

// Returns whether the partition directory belongs to another topic, or its ottla.sums has counted `change_count`
// truncations and replacements. A journal that knows fewer is outdated, and must change nothing in the directory.
IoResult<bool> has_changed_since(const PartitionDirectory& directory, const TopicId& topic_id, uint32_t change_count);

// Reads a whole file. Returns nothing if the file is missing, is shorter than its reported size, or is too large.
IoResult<std::optional<Bytes>> read_if_readable(Disk& disk, std::string_view path, size_t size_max);

}  // namespace ottla
