// Builds a log from the files in a partition directory: at the first use after startup, and after every truncation.
// Both must decide which of the files are valid.
//
// One rule decides it. Above the trusted end (at startup, the recovery point) only batches are trusted. A contiguous
// run of complete, valid batches is kept, and the log is truncated at the first invalid one. Indexes, snapshots, epoch
// entries and checksums from there on are rebuilt. Below the trusted end everything was synced: something missing or
// wrong there is damage, which is reported and never repaired by truncation.
//
// What lies below need not be read: the side file describes each segment, and its bytes are checked when they are first
// read. A segment that the side file does not list is read in full, now. So every auxiliary file may be lost: the load
// takes longer, but is still correct.
//
// After the job everything it found is durable, up to the log's end. A process that was killed leaves bytes in the page
// cache which no sync has covered, and they are read like any others.
//
// The phases, and where to read on:
//
//   prepare   recovery identifies the topic; a truncation syncs the log        load_auxiliary_files.h
//   resolve   recovery finishes or removes what was under way at the crash     load_directory.h
//   plan      what is read, trusted and dropped: pure functions              load_plan.h, load_truncation.cc
//   replay    reads batches; checks where they end                            load_replay.h, load_tail.cc
//   change    truncates, unlinks and syncs, from a list that pure functions made   load_changes.h, load_truncation.cc
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/io/disk.h"
#include "core/io/job.h"
#include "core/log/load/load_changes.h"
#include "core/log/load/load_directory.h"
#include "core/log/load/load_plan.h"
#include "core/log/load/load_replay.h"
#include "core/log/log_settings.h"
#include "core/log/marks.h"
#include "core/log/sync/closed_files.h"

namespace ottla {

class LoadJob final : public Job {
 public:
  static constexpr std::string_view kName = "load log";

  // The state of a loaded log that is truncated.
  struct Known {
    std::vector<SegmentSummary> segments;
    std::vector<int64_t> served_ends;  // for each segment: readers may hold its file's bytes up to here
    LeaderEpochs epochs;
    std::vector<FilePtr> unsynced;  // files to be synced first
    ClosedFiles closed;             // and these
  };

  struct Input {
    Disk* disk = nullptr;
    Marks* marks = nullptr;
    std::string directory;
    TopicId topic_id;  // zero: any, and the partition directory says which
    LogSettingsPtr settings;
    Offset log_start;
    Offset trusted_end;  // below, everything is synced
    std::optional<PartitionCheckpoint> exact;
    bool is_reload = false;                // `exact` is set, and no other process has had the directory since
    std::optional<SyncedPosition> synced;  // where the last checkpoint has the trusted end in the active segment
    std::optional<Known> known;            // nothing: recovery
    std::optional<Offset> truncate_to;     // of a known log
    Offset kept_end{0};                    // a truncation that ends below this offset has met damage
    std::optional<Offset> restart_at;      // all segments are deleted, and the log starts empty here
    bool rewrite = false;                  // the log continues in a new file, whatever was served
    bool is_synced = false;                // the directory was synced, and nothing has changed in it since
  };

  explicit LoadJob(Input input);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  // At most one of the two is set: the disk failed, or the partition is to be quarantined. If neither is, output() is
  // valid.
  [[nodiscard]] std::optional<IoError> error() const;
  [[nodiscard]] std::optional<std::string> damage() const;

  using Output = LoadedLog;
  [[nodiscard]] bool restarted() const { return input_.restart_at.has_value(); }
  // The log is as a clean shutdown has described it.
  [[nodiscard]] bool is_exact() const { return plan_.exact; }
  [[nodiscard]] bool has_auxiliary_files() const { return listing_.has_auxiliary_files; }
  [[nodiscard]] Output& output() { return read_.log; }

 private:
  enum class Phase : uint8_t { prepare, resolve_leftover, plan, replay, change, over };
  using Next = LoadResult<Phase>;  // the phase that the next step is in
  Next prepare();
  Next resolve_leftover();
  Next plan();
  Next replay();
  Next change();

  Next plan_recovery();
  Next plan_truncation();
  Next start_empty_at(Offset start);
  Next begin_replay(std::unique_ptr<SegmentIndexes> active_indexes);
  Next begin_changes(FileOperations changes);
  void finish();
  [[nodiscard]] bool lacks_first_epochs(const LeaderEpochs& written) const;
  void restore_windows(ProducerState& producers) const;

  Input input_;
  PartitionDirectory directory_;
  Phase phase_;
  PartitionListing listing_;
  LoadPlan plan_;
  std::optional<Offset> loaded_snapshot_;  // the one that producer state started from
  std::unique_ptr<LogReplay> replay_;
  LoadState read_;
  std::vector<OpenSegment> open_;
  FileOperations changes_;  // still to be made, in reverse order
  std::optional<LoadError> error_;
};

}  // namespace ottla
