// Once the batches are read, a load changes the partition directory: it removes what does not belong to the log, and
// makes the rest durable. Pure functions write the changes down as a list, and apply() makes them one by one. The order
// of the list matters, because a crash between any two changes must leave a directory that recovery understands.
// load_changes_test.cc has tables of such lists.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/bytes.h"
#include "core/log/files/checksums.h"
#include "core/log/load/load_directory.h"
#include "core/log/load/load_plan.h"
#include "core/log/load/load_replay.h"

namespace ottla {

struct FileOperation {
  enum class Kind : uint8_t {
    truncate_file,             // shortens a segment's file to `size` bytes
    sync_file,                 // makes a segment's bytes durable
    begin_file,                // creates an empty segment, in the place of a file that has its name
    unlink_segment,            // removes a segment and the files beside it, durably
    unlink_note,               // removes a segment's replacement note, durably, if there is one
    unlink_snapshot,           // removes a producer snapshot
    unlink_side_file,          // removes the side file
    write_side_file,           // replaces the side file by `bytes`
    write_metadata,            // replaces partition.metadata by `bytes`
    sync_partition_directory,  // makes the names in the partition directory durable
    sync_data_directory,       // makes the names of the partition directory and of the checkpoints durable
  };
  Kind kind = Kind::sync_partition_directory;
  Offset at{0};  // the segment's base, or the snapshot's offset
  int64_t size = 0;
  Bytes bytes = {};
};
using FileOperations = std::vector<FileOperation>;

// The state of a load after the batches are read. The functions below bring it up to date with the changes that they
// list.
struct LoadState {
  LoadedLog log;
  std::vector<Offset> unsynced;              // segments that were read, and may be in the page cache alone
  std::optional<SideFileContent> side_file;  // a plan points into it, so a change invalidates the plan
};

// Lists the changes after a recovery. The log may end in the middle of a file, or before later segment files.
FileOperations changes_after_recovery(const LoadPlan& plan, const PartitionFiles& files, Offset log_start, Marks& marks,
                                      LoadState& read);

struct Truncation {
  int64_t served_end = 0;  // readers have slices of the last segment's file up to here
  bool rewrite = false;    // a sync failed, so only bytes that were synced earlier are trusted
};
FileOperations changes_after_truncation(const LoadPlan& plan, const PartitionFiles& files, const Truncation& truncation,
                                        Marks& marks, LoadState& read);

// Drops everything: the log restarts empty at `start`. `bases` are the segments in the partition directory, in the
// order of their deletion. `is_log_end`: the log ends at `start`. Its replica may be in the ISR or the ELR then, so the
// files show that end after each step.
FileOperations start_empty(Offset start, const std::vector<Offset>& bases, bool is_log_end, const PartitionFiles& files,
                           LoadState& read);

// Makes one change. `open` holds the files that were read.
IoResult<> apply(const FileOperation& change, const PartitionDirectory& directory,
                 const std::vector<OpenSegment>& open);

// --- Shared by recovery and truncation

// Drops what snapshots, epochs and the side file say of offsets at or above the log end.
void truncate_auxiliary_state(const PartitionFiles& files, Offset newest_snapshot, LoadState& read,
                              FileOperations& changes);
void sync_now(Offset base, LoadState& read, FileOperations& changes);
void sync_replayed_segments(const LoadState& read, FileOperations& changes);

}  // namespace ottla
