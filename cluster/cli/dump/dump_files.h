// Prints each kind of a log's files. Each function takes a file's content, reports what is wrong to `dump`, and goes on
// as long as the rest can be trusted.
#pragma once

#include <optional>
#include <string_view>

#include "cluster/cli/dump/file_dump.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/io/disk.h"
#include "core/storage/log/files/checkpoints.h"

namespace ottla::cli {

// --- a segment and the files beside it, named by the base offset

// Without a base it is an object of an archive, whose batches are of several partitions.
void dump_segment(const File& file, std::optional<Offset> base, FileDump& dump);

// `segment` is the log file of this index, and entries are checked against it. It may be null.
void dump_offset_index(Offset base, BytesView bytes, const File* segment, FileDump& dump);
void dump_time_index(Offset base, BytesView bytes, FileDump& dump);
void dump_aborted_index(Offset base, BytesView bytes, FileDump& dump);
void dump_producer_snapshot(Offset snapshot_offset, BytesView bytes, FileDump& dump);

// --- a file of the journal

void dump_journal(const File& file, uint64_t salt, FileDump& dump);

// --- small files that are read whole

void dump_leader_epochs(BytesView bytes, FileDump& dump);
void dump_offset_checkpoint(BytesView bytes, FileDump& dump);
void dump_partition_metadata(BytesView bytes, FileDump& dump);
void dump_clean_shutdown(BytesView bytes, FileDump& dump);
void dump_side_file(BytesView bytes, FileDump& dump);

}  // namespace ottla::cli
