// Reads, writes and removes the files beside a segment's .log.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/foundation/io/disk.h"
#include "core/storage/log/marks.h"
#include "core/storage/log/segment/segment_content.h"

namespace ottla {

// "directory/00000000000000000042.index"
std::string segment_file_path(const std::string& directory, Offset base, std::string_view suffix);

// Reads the index files of a segment. Null where one is missing, does not have the checksum that the side file gives,
// or cannot be decoded: the caller then rebuilds them from the batches. Only a failing disk is an error.
IoResult<std::unique_ptr<SegmentIndexes>> read_indexes(Disk& disk, Marks& marks, const std::string& directory,
                                                       const SegmentSummary& summary);

// Reads the aborted index alone. Nothing where it is missing or wrong.
IoResult<std::optional<AbortedIndex>> read_aborted_index(Disk& disk, Marks& marks, const std::string& directory,
                                                         const SegmentSummary& summary);

// Whether the error means that a file's content is gone. It is then treated like a missing file.
inline bool is_unreadable(IoError error) { return error == IoError::too_large || error == IoError::short_read; }

struct EncodedIndexes {
  Bytes index;
  Bytes time_index;
  Bytes aborted_index;  // empty: no file

  static EncodedIndexes of(const SegmentIndexes& indexes);
  [[nodiscard]] static FileChecksum sum(const Bytes& bytes);
};
// Replaces a segment's index files. They are synced only if `durable`: their checksums show whether they arrived whole,
// and they can be rebuilt from the batches. The aborted index is always synced. Its transactions may have begun before
// the segment, so the segment's batches alone do not give it back.
IoResult<> write_indexes(Disk& disk, const std::string& directory, Offset base, const EncodedIndexes& indexes,
                         bool durable);

// Unlinks a file, if it is there.
IoResult<> unlink_if_exists(Disk& disk, const std::string& path);
// Unlinks a segment's .log, the files beside it, and the snapshot at its base.
IoResult<> unlink_segment(Disk& disk, const std::string& directory, Offset base);

}  // namespace ottla
