// Reads, writes and removes the files beside a segment's .log.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/foundation/io/disk.h"
#include "core/storage/log/marks.h"
#include "core/storage/log/segment/segment_content.h"

namespace ottla {

// Returns a path such as "directory/00000000000000000042.index".
std::string segment_file_path(const std::string& directory, Offset base, std::string_view suffix);

// Reads the index files of a segment. Returns null if one of them is missing, does not match its checksum in the side
// file, or cannot be decoded. The caller then rebuilds the indexes from the batches. Only a failing disk is an error.
IoResult<std::unique_ptr<SegmentIndexes>> read_indexes(Disk& disk, Marks& marks, const std::string& directory,
                                                       const SegmentSummary& summary);

// Reads only the aborted index. Returns nothing if that file is missing or damaged.
IoResult<std::optional<AbortedIndex>> read_aborted_index(Disk& disk, Marks& marks, const std::string& directory,
                                                         const SegmentSummary& summary);

// Returns whether the error means that a file's content is lost. Such a file is treated as missing.
inline bool is_unreadable(IoError error) { return error == IoError::too_large || error == IoError::short_read; }

struct EncodedIndexes {
  Bytes index;
  Bytes time_index;
  // If the aborted index is empty, no file is written for it.
  Bytes aborted_index;

  static EncodedIndexes of(const SegmentIndexes& indexes);
  [[nodiscard]] static FileChecksum sum(const Bytes& bytes);
};
// Replaces a segment's index files. They are synced only if `durable` is set, because their checksums reveal a torn
// write and they can be rebuilt from the batches. The aborted index is always synced. Its transactions may have begun
// before the segment, so it cannot be rebuilt from the segment's batches alone.
IoResult<> write_indexes(Disk& disk, const std::string& directory, Offset base, const EncodedIndexes& indexes,
                         bool durable);

// Unlinks a file, if it is there.
IoResult<> unlink_if_exists(Disk& disk, const std::string& path);
// Unlinks a segment's .log, the files beside it, and the snapshot at its base.
IoResult<> unlink_segment(Disk& disk, const std::string& directory, Offset base);

}  // namespace ottla
