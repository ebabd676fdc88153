// Decides which of a partition's two folders to use, after an operator has moved or copied it to another data
// directory.
//
// `rsync --remove-source-files` leaves an empty folder behind, and an interrupted `mv` leaves a part of the files in
// either place. The metadata still names the old directory then, so it cannot decide. A folder is set aside only in
// favor of one that has all of its records. The comparison uses names and sizes, and the import that follows checks the
// batches.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/foundation/io/disk.h"
#include "core/storage/log/journal/log_manifest.h"

namespace ottla {

struct FolderCopy {
  // The size of each file, by its name.
  std::map<std::string, int64_t> sizes;
  // The topic id is zero if the folder's partition.metadata is missing or damaged.
  TopicId topic_id;
  // The number of truncations and segment replacements that the folder's side file records, if that file is readable.
  std::optional<uint32_t> change_count;

  // The call blocks on disk I/O.
  static IoResult<FolderCopy> read(Disk& disk, const TopicPartition& partition);
  // Whether the folder has everything that the manifest lists, and is not from before a truncation or a compaction.
  [[nodiscard]] bool is_current(const LogManifest& manifest) const;
};

enum class FolderChoice : uint8_t {
  own,
  other,
  // The cluster metadata decides which folder is used. The folders belong to different topics, or the replica may have
  // been created again after a disk failure.
  by_metadata,
  // The folder was moved after a crash, so the journal has batches for files that are gone.
  moved_after_crash,
  in_doubt,
};
// `manifest` comes from the journal of the data directory that holds `own`. No journal describes the files of `other`.
FolderChoice compare_folders(const LogManifest& manifest, const FolderCopy& own, const FolderCopy& other);

}  // namespace ottla
