// Decides, before any batch is read, which segments of a partition are read, which are taken as they are recorded,
// which are deleted, and where producer state starts. These are pure functions of what lies in the partition directory
// and of what was recorded about it, so every case is a row of a table in load_plan_test.cc.
//
// There are two kinds of plan. Recovery (load_plan.cc) runs after a shutdown or a crash and trusts little. Truncation
// (load_truncation.cc) knows the log and removes its tail. Both plans are read by the same LogReplay.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/io/io_error.h"
#include "core/log/files/checkpoints.h"
#include "core/log/files/checksums.h"
#include "core/log/files/leader_epochs.h"
#include "core/log/marks.h"
#include "core/model/ids.h"

namespace ottla {

// Something below the recovery point is missing or wrong. It is reported, and never repaired by truncation.
struct Damage {
  std::string what;
};
using LoadError = std::variant<IoError, Damage>;
template <class T = void>
using LoadResult = Result<T, LoadError>;

inline constexpr Offset kNoOffsetMax{std::numeric_limits<int64_t>::max()};

// --- The facts that a plan is made from

struct SegmentFile {
  Offset base;
  int64_t size = 0;
  // Compaction put another file in this one's place, or was about to. So the side file does not describe these bytes.
  bool replaced = false;
};

// The range of offsets that one compacted file covers.
struct CompactedRange {
  Offset base;
  Offset end;
};

// A partition directory without its leftovers (load_directory.h).
struct PartitionFiles {
  std::vector<SegmentFile> segments;      // by base
  std::vector<Offset> snapshots;          // the newest first
  std::vector<CompactedRange> compacted;  // originals in these ranges were replaced, and are not missing
};

// The contents of the auxiliary files.
struct AuxiliaryFiles {
  const SideFileContent* side_file = nullptr;  // null: missing or damaged
  std::optional<LeaderEpochs> epochs;          // none: they are rebuilt from the batches
  bool active_indexes_are_valid = false;       // those of the segment that was active at a clean shutdown
};

// The log's ends according to the data directory's last checkpoint.
struct CheckpointedOffsets {
  Offset log_start;
  Offset trusted_end;                        // the recovery point: everything below was synced
  std::optional<PartitionCheckpoint> exact;  // after a clean shutdown
  bool is_reload = false;                    // `exact` is set, and no other process has had the directory since
  std::optional<SyncedPosition> synced;      // where the recovery point stands in the segment that was active
};

// --- The plan

struct PlannedSegment {
  Offset base;
  bool read = true;                        // otherwise it is taken as `listed`
  const SegmentSummary* listed = nullptr;  // the facts that are recorded about these bytes; not owned
  bool replaced = false;
  int64_t file_size = 0;
  int64_t size_max = std::numeric_limits<int64_t>::max();  // bytes beyond this do not count
};

struct LoadPlan {
  std::vector<PlannedSegment> segments;  // by base; none: the log restarts empty
  std::vector<Offset> dropped;           // segments that are deleted whole, the oldest first
  Offset trusted_end;                    // everything below was synced: something missing or wrong there is damage
  Offset log_start;                      // of the checkpoint
  std::optional<Offset> truncate_to;     // only for a truncation: a batch that reaches it is dropped
  bool exact = false;                    // the shutdown was clean, and the files are as it left them
  bool exceeds_checkpoint = false;       // the checkpoint claims a clean shutdown, and the files extend beyond its end
  bool has_side_file = false;
  std::optional<SyncedPosition> synced;

  LeaderEpochs epochs;                        // the lines that are trusted
  std::optional<Offset> epochs_unsaved_from;  // the epochs' file differs from `epochs` from this offset on

  // Producer state starts from the first of these snapshots that is whole, and batches from there on are replayed.
  std::vector<Offset> snapshots;

  [[nodiscard]] Offset next_base(size_t index) const {
    return index + 1 < segments.size() ? segments[index + 1].base : kNoOffsetMax;
  }
  // The end of the offsets that a segment may hold.
  [[nodiscard]] Offset end_of(size_t index) const {
    return segments[index].read ? next_base(index) : segments[index].listed->end;
  }
  // Plans to read every batch from `offset` on.
  void read_from(Offset offset);
  // Fills `snapshots` with those of the partition directory that producer state may start from.
  void choose_snapshots(const std::vector<Offset>& in_directory);
};

// The plan of a recovery. It points into the side file.
LoadResult<LoadPlan> plan_recovery(const std::string& directory, const PartitionFiles& files,
                                   const AuxiliaryFiles& auxiliary, const CheckpointedOffsets& known, Marks& marks);

// The plan of a truncation: `segments` and `epochs` are the loaded log's. It points into `segments`.
LoadPlan plan_truncation(const std::vector<SegmentSummary>& segments, const LeaderEpochs& epochs, Offset truncate_to,
                         const std::vector<Offset>& snapshots);

}  // namespace ottla
