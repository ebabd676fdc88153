// Reads a log from its files: at the first use after a start, and to prepare a truncation. It takes no bytes of the log
// away. If it finds that some have to go, its result becomes an intent (change_job.h).
//
// The manifest says which bytes must be there. A segment that the side file describes with the manifest's checksum is
// not read, and its bytes are checked at their first use. Any other one is read and compared now. So every file beside
// the segments may be lost or old: the load takes longer, but has the same result.
//
// A recovery also adopts the valid batches that follow the manifest's end, and syncs them. An import has no manifest and
// reads everything. recovery_cases.h decides where the log ends, and what is damage.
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
  std::vector<LoadedSegment> segments;  // one for each of the manifest
  std::vector<bool> unread;             // for each segment: it was taken as it is recorded
  ProducerState producers;
  std::optional<PendingSeal::Snapshot> snapshot;  // the newest one that is known
  bool needs_truncation = false;                  // the files hold more than the manifest
  bool has_auxiliary_files = false;
  bool is_side_file_current = false;

  // For the log lines of a recovery.
  std::string_view truncation_reason;
  int64_t truncated_size = 0;
  size_t truncated_segment_count = 0;
  bool is_journal_older = false;
  std::vector<Offset> unknown_segments;  // lie between those of the manifest, and are ignored
};

class LoadJob final : public Job, private SegmentScan::Visitor {
 public:
  static constexpr std::string_view kName = "load log";

  struct Input {
    Disk* disk = nullptr;
    Marks* marks = nullptr;
    LogSettingsPtr settings;
    LogManifest manifest;               // without an intent; its copies are in the files
    bool is_synced = false;             // nothing in the partition directory has changed since it was synced
    bool started_clean = false;         // an import then cannot lack records
    Timestamp now = Timestamp::none();  // the producers of the batches that it reads count as active at this time
    // A truncation removes the batches that reach this offset. It has the summaries of the loaded log, and first syncs
    // these files.
    std::optional<Offset> truncate_to;
    std::vector<SegmentSummary> summaries;
    std::vector<FilePtr> unsynced;
    ClosedFiles closed;
    std::optional<PendingSeal::Snapshot> earlier_producers;  // after LogLoader::restart_at()
  };

  explicit LoadJob(Input input);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  // The disk has failed, or the partition is to be quarantined. Without an error the log is valid.
  [[nodiscard]] const std::optional<LoadError>& error() const { return error_; }
  [[nodiscard]] LoadedLog take_log() { return std::move(log_); }

 private:
  struct PlannedSegment {
    Offset base;
    int64_t file_size = 0;
    const SegmentEntry* listed = nullptr;     // by the manifest
    const SegmentSummary* summary = nullptr;  // of the bytes that are listed
    uint32_t snapshot_crc = 0;
    bool reads = true;
  };

  enum class Phase : uint8_t { prepare, plan, read, sync, finish, over };
  using Next = LoadResult<Phase>;  // the phase that the next step is in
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
  std::unique_ptr<SegmentIndexes> active_indexes_;  // if the last segment is not read
  std::optional<Offset> loaded_snapshot_;

  LoadedLog log_;
  ProducerReplay replay_{log_.producers, input_.now};
  FilePtr file_;                     // of the segment after the last one in log_
  std::optional<SegmentScan> scan_;  // of that file
  bool has_matched_ = false;         // the scan has passed the bytes that the manifest lists, and they are right
  int64_t rewritten_end_ = 0;        // in that file
  bool has_ended_ = false;
  bool has_wrong_batch_ = false;  // at that end
  LeaderEpoch last_epoch_ = kNoLeaderEpoch;
  std::optional<LoadError> error_;
};

}  // namespace ottla
