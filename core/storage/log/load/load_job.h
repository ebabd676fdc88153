// Reads a log from its files, at its first use after a start or to prepare a truncation. The job removes no bytes from
// the log. If some bytes have to go, its result is announced in the journal, and a ChangeJob removes them
// (change_job.h).
//
// The manifest says which bytes must be there. A segment that the side file describes with the manifest's checksum is
// not read, and its bytes are checked at their first use. Any other one is read and compared now. So every file beside
// the segments may be lost or old: the load takes longer, but has the same result.
//
// A recovery also adopts the valid batches that follow the manifest's end, and syncs them. An import has no manifest
// and reads everything. recovery_cases.h decides where the log ends, and what is damage.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/io/job.h"
#include "core/storage/log/journal/log_manifest.h"
#include "core/storage/log/load/partition_directory.h"
#include "core/storage/log/load/recovery_cases.h"
#include "core/storage/log/log_settings.h"
#include "core/storage/log/producer_replay.h"
#include "core/storage/log/segment/segment.h"
#include "core/storage/log/sync/closed_files.h"
#include "core/storage/log/sync/pending_seal.h"

namespace ottla {

// A log as a load found it. Everything in its manifest is durable.
struct LoadedLog {
  LogManifest manifest;
  // There is one segment for each entry of the manifest.
  std::vector<LoadedSegment> segments;
  // Has a flag for each segment, which is set if the load trusted the segment's recorded summary and did not read it.
  std::vector<bool> unread;
  ProducerState producers;
  // This is the newest producer snapshot that is known.
  std::optional<PendingSeal::Snapshot> snapshot;
  // A truncation is needed if the files hold more than the manifest lists.
  bool needs_truncation = false;
  bool has_auxiliary_files = false;
  bool is_side_file_current = false;

  // The following fields are only for the log messages of a recovery.
  std::string_view truncation_reason;
  int64_t truncated_size = 0;
  size_t truncated_segment_count = 0;
  bool is_journal_older = false;
  // These segment files lie between the manifest's segments, and are ignored.
  std::vector<Offset> unknown_segments;
};

class LoadJob final : public Job, private SegmentScan::Visitor {
 public:
  static constexpr std::string_view kName = "load log";

  struct Input {
    Disk* disk = nullptr;
    Marks* marks = nullptr;
    LogSettingsPtr settings;
    // The manifest has no pending intent, and the journal's copies of its batches are already in the files.
    LogManifest manifest;
    // The flag says that nothing in the partition directory has changed since it was synced.
    bool is_synced = false;
    // If the last shutdown was clean, a log cannot lack records even if it has no manifest.
    bool started_clean = false;
    // The producers of the batches that the job reads count as active at this time.
    Timestamp now = Timestamp::none();
    // For a truncation, the job drops the batches that reach `truncate_to` from its result. The log then also passes
    // the summaries of its segments, and its unsynced files, which the job syncs first.
    std::optional<Offset> truncate_to;
    std::vector<SegmentSummary> summaries;
    std::vector<FilePtr> unsynced;
    ClosedFiles closed;
    // After LogLoader::restart_at(), this snapshot has the producers from before the new log start.
    std::optional<PendingSeal::Snapshot> earlier_producers;
  };

  explicit LoadJob(Input input);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  // An error means that the disk has failed, or that the partition must be quarantined. Without an error the loaded log
  // is valid.
  [[nodiscard]] const std::optional<LoadError>& error() const { return error_; }
  [[nodiscard]] LoadedLog take_log() { return std::move(log_); }

 private:
  struct PlannedSegment {
    Offset base;
    int64_t file_size = 0;
    // `listed` is the segment's entry in the manifest, and `summary` describes the bytes that this entry lists.
    const SegmentEntry* listed = nullptr;
    const SegmentSummary* summary = nullptr;
    uint32_t snapshot_crc = 0;
    bool reads = true;
  };

  enum class Phase : uint8_t { prepare, plan, read, sync, finish, over };
  // Each step returns the phase of the next step.
  using Next = LoadResult<Phase>;
  Next advance();
  Next prepare();
  void compare_with_side_file();
  IoResult<> store_earlier_producers(const PendingSeal::Snapshot& snapshot);
  LoadResult<> list_segments();
  LoadResult<> find_files();
  [[nodiscard]] IoResult<bool> has_lost_earlier_producers() const;
  IoResult<> choose_reads();
  IoResult<> load_producers();
  IoResult<bool> load_snapshot(Offset offset, uint32_t crc);
  Next read();
  void take_snapshot(PlannedSegment& segment);
  IoResult<> begin_scan(PlannedSegment& segment);
  Next end_scan(const PlannedSegment& segment);
  void skip_deleted_segments();
  IoResult<bool> matches_summary(const SegmentContent& content);
  Next sync_tail();
  Next finish();
  IoResult<> unlink_obsolete_files();
  void restore_windows();
  [[nodiscard]] bool is_recovery() const { return !input_.truncate_to.has_value(); }

  bool accept(const BatchView& batch) override { return replay_.accept(batch); }
  void visit(const BatchView& batch, SegmentContent& content) override;
  void compare_with_manifest(const SegmentContent& content);

  Input input_;
  LogManifest& known_ = input_.manifest;
  const PartitionDirectory directory_;
  Phase phase_ = Phase::prepare;
  PartitionFiles files_;
  std::optional<SideFileContent> side_file_;
  std::vector<PlannedSegment> plan_;
  // The active segment's indexes are loaded from their files if that segment is not read.
  std::unique_ptr<SegmentIndexes> active_indexes_;
  std::optional<Offset> loaded_snapshot_;

  LoadedLog log_;
  ProducerReplay replay_{log_.producers, input_.now};
  // The job is reading this segment file, and adds the segment to log_ afterwards.
  FilePtr file_;
  std::optional<SegmentScan> scan_;
  // The flag is set once the scan has passed the bytes that the manifest lists, and found them correct.
  bool has_matched_ = false;
  // The job writes the unsynced tail of file_ again before it syncs it, because an earlier write-back may have failed
  // unnoticed. It has reached this position.
  int64_t rewritten_end_ = 0;
  bool has_ended_ = false;
  // The flag is set if the log ends at a batch with a wrong checksum or header.
  bool has_wrong_batch_ = false;
  LeaderEpoch last_epoch_ = kNoLeaderEpoch;
  std::optional<LoadError> error_;
};

}  // namespace ottla
