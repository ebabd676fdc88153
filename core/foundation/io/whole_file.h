// Small files that are always read and replaced as a whole: checkpoints, snapshots, metadata.
#pragma once

#include <cstddef>
#include <string_view>

#include "core/foundation/base/bytes.h"
#include "core/foundation/io/disk.h"

namespace ottla {

// Reads a whole file. A file that is longer than `size_max` is refused with too_large before anything is allocated,
// because a damaged or foreign file must not fill the memory.
IoResult<Bytes> read_whole_file(Disk& disk, std::string_view path, size_t size_max);

// Replaces the content of `path` by `bytes`, atomically. After a crash the file holds all of the old bytes (or does not
// exist, if it did not) or all of the new ones; after success, the new ones.
//
// It creates "<path>.tmp", writes and syncs it, renames it and syncs the directory. A crash may leave the .tmp, which
// the next replacement removes. After an error the file is old or new, and the caller cannot know which one is durable:
// it tries again, or takes the directory out of service. Two replacements of one path must not run at the same time. It
// blocks twice, so use a job.
inline constexpr std::string_view kReplacementSuffix = ".tmp";
IoResult<> replace_file(Disk& disk, std::string_view path, BytesView bytes);

// The two halves of replace_file() without its syncs, for callers that replace so many files that sync_all() is
// cheaper. Call sync_all() once after all first halves, and again after all second halves.
IoResult<> write_replacement(Disk& disk, std::string_view path, BytesView bytes);
IoResult<> commit_replacement(Disk& disk, std::string_view path);

}  // namespace ottla
