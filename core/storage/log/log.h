// The log of a partition: an append-only sequence of batches in segment files, with what is derived from them (indexes,
// leader epochs, producer state). It lives on one loop.
//
//   dormant      no file is open, and memory holds only the manifest. After a clean shutdown or an unload its ends are
//                exact
//   loading      jobs have the files, for recovery or a truncation. Nothing else happens meanwhile
//   ready        appends and reads
//   quarantined  damage was found in bytes that were durable. The log serves nothing and changes nothing any more. Its
//                owner replaces it (core/replication/replica/replica_repair.h)
//   offline      the disk failed in a way that leaves no valid state here
//
// Everything that needs files fails with not_ready until the log is ready. load() starts that, and the host is notified
// when it is done. A new partition's log is ready at once.
//
// Ends. Readers can have [log_start, log_end). synced_end is what the disk has, in the files or in the journal.
// durable_end is what the topic's durability policy guarantees: synced_end under `persisted`, otherwise log_end.
//
// The journal. The manifest is what the log has told the journal (log_manifest.h). Appends and rolls destroy nothing, so
// the manifest follows them. Whatever takes bytes away is durable in the journal before a file changes.
//
// Failures. A failed write leaves the log as it was, and the next append may succeed. After a failed sync the page
// cache is not trusted: the log writes the journal's copies again, continues in a new file, and appends the rest from
// memory (unsynced_batches.h). Readers never notice. If memory does not have them, the log goes offline.
//
// Jobs never touch a Log. They get values, and completed() applies their results. A result is dropped when the log was
// truncated, or rewritten after a failed sync, since the job began: its generation is stale.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/io/file.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/record/batch_format.h"
#include "core/protocol/record/batch_view.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/files/leader_epochs.h"
#include "core/storage/log/load/pending_load.h"
#include "core/storage/log/log_error.h"
#include "core/storage/log/log_host.h"
#include "core/storage/log/log_settings.h"
#include "core/storage/log/log_types.h"
#include "core/storage/log/producer_state.h"
#include "core/storage/log/segment/segment.h"
#include "core/storage/log/segment/segment_deletion_queue.h"
#include "core/storage/log/sync/pending_seal.h"
#include "core/storage/log/sync/sync_progress.h"

namespace ottla {

class ChangeJob;
class ColdRead;
class LoadJob;
class OffsetForTime;
class RedoJob;
class SealJob;
enum class TimestampSearch : uint8_t;

class Log {
 public:
  // A dormant log, of a partition whose directory exists.
  Log(LogHost& host, LogNumber number, LogManifest manifest, LogSettingsPtr settings);
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  // A new partition: makes its directory, metadata file and first segment, which begins at `start`. Ready when it
  // returns.
  static LogResult<std::unique_ptr<Log>> create(LogHost& host, LogNumber number, TopicPartition partition,
                                                TopicId topic_id, LogSettingsPtr settings, Offset start = Offset(0));

  [[nodiscard]] LogNumber number() const { return number_; }
  [[nodiscard]] const LogManifest& manifest() const { return manifest_; }
  [[nodiscard]] const TopicPartition& partition() const { return manifest_.partition; }
  [[nodiscard]] const TopicId& topic_id() const { return manifest_.topic_id; }
  [[nodiscard]] bool is_metadata_log() const { return is_metadata_log_; }
  [[nodiscard]] const LogSettings& settings() const { return *settings_; }
  void set_settings(LogSettingsPtr settings);
  [[nodiscard]] std::string directory() const { return partition().text(); }
  // Sets the topic id that a dormant log is expected to have. If the load finds another id in the partition directory,
  // that counts as damage. If the manifest describes another topic, the log discards it.
  void expect_topic(const TopicId& topic_id);

  [[nodiscard]] LogState state() const { return state_; }
  // A human-readable reason why the log is quarantined or offline.
  [[nodiscard]] const std::string& failure_reason() const { return failure_reason_; }
  // Whether recovery has met something that a crash seldom leaves, but damage does: a wrong batch behind the manifest's
  // end, a bad frame of the journal, or no manifest at all. Committed records may be gone then. The flag stays set until
  // set_complete(), also across restarts.
  [[nodiscard]] bool may_lack_records() const { return manifest_.status.may_lack_records; }
  // It has failed and syncs nothing any more, although it may have acknowledged records that only the page cache has.
  [[nodiscard]] bool has_failed_unsynced() const;
  void set_complete();
  // False while a log that was not shut down cleanly has yet to be loaded: log_end() and size() mean nothing then.
  [[nodiscard]] bool ends_known() const { return !segments_.empty() || is_exact_; }

  [[nodiscard]] Offset log_start() const { return log_start_; }
  [[nodiscard]] Offset durable_log_start() const { return sync_.log_start; }  // no crash lowers it
  [[nodiscard]] Offset log_end() const { return log_end_; }
  [[nodiscard]] Offset durable_end() const { return settings_->persisted ? sync_.end : log_end_; }
  [[nodiscard]] Offset synced_end() const { return sync_.end; }
  [[nodiscard]] int64_t size() const;  // bytes of all segments
  // Empty for a log that was not shut down cleanly and has yet to be loaded.
  [[nodiscard]] std::optional<OldestSegment> oldest_segment() const;

  // --- Loading and truncation (log_loader.cc)

  // Begins to load a dormant log. The host runs a few loads at a time, and those with `request` before those with
  // `background`. A load that still waits takes the higher priority. In any other state nothing happens.
  void load(JobPriority priority = JobPriority::request);
  // The host calls this when it has room for a load that it did not admit before.
  void resume_load();
  // Truncates everything at and above `end`; nothing happens at or above log_end. A batch that holds `end` in its
  // middle is removed whole, and the log then ends at its base. The log is loading until the truncation is done, and
  // then durable up to its end.
  LogResult<> truncate_to(Offset end);
  // Drops everything and starts empty at `start`: for a follower whose leader's log begins above the follower's end.
  // `producers` are those of the batches below `start`. When the log is ready again it has all of them durably, or none:
  // after a crash, or if the disk had no space for them.
  LogResult<> restart_at(Offset start, const ProducerState& producers = ProducerState());
  // Raises the log start to `start`, at most log_end. durable_log_start() follows with the next frame, and the host
  // is notified. release_below_log_start() drops the segments below.
  LogResult<> raise_log_start(Offset start);
  // Unloads the log, which makes it dormant again. Its ends stay exact, and slices that readers hold stay good. False
  // when the log is busy, or has to write first what a shutdown would write: a later call succeeds. load() reloads the
  // log as after a clean shutdown. The host is not notified.
  bool unload(Instant now);

  // --- Append (log_appender.cc). One write each, and no allocation in steady state.

  LogResult<AppendedBatch> append_as_leader(const LeaderAppend& append);
  // Appends the first of these batches with one write, and returns how many. It stops before a batch that is refused,
  // is a duplicate or needs a new segment, and appends none if the write fails. append_as_leader() deals with those.
  size_t append_together(std::span<const LeaderAppend> appends, std::span<AppendedBatch> appended);
  // Whether batches of `size` bytes in total fit into the active segment without a roll. `last` is the last of them.
  [[nodiscard]] bool has_room(int64_t size, const LeaderAppend& last) const;
  using BatchHeader = std::array<uint8_t, batch_format::kHeaderSize>;
  // The header with which a leader stores a well-formed batch at `first`.
  [[nodiscard]] static BatchHeader stored_header(const LeaderAppend& append, Offset first);
  // Appends whole batches from the leader, already checked (check_stored), at their own offsets and epochs. The first
  // starts at or above log_end. After a failure, the batches before it are in the log: log_end() tells.
  LogResult<> append_as_follower(const Bytes& batches, Timestamp now);
  // Begins a new segment, unless the active one is empty.
  LogResult<> roll();

  // --- Read (log_reader.cc)

  [[nodiscard]] LogResult<LogRead> read(const ReadRequest& request);
  // Readers that wait for the same place should share one cold read. The host is notified when it has ended.
  LogResult<JobId> start_cold_read(const ReadRequest& request);
  // Checks the bytes of a segment from `start` to `end`, even those checked before. Damage quarantines the log.
  LogResult<JobId> start_scrub(size_t index, int64_t start = 0, int64_t end = INT64_MAX);
  // Aborted transactions that touch [start, end), for a reader of committed records.
  [[nodiscard]] LogResult<AbortedRead> aborted_in(Offset start, Offset end);
  // Searches for the first record at or after `timestamp`. The job's result is an OffsetForTime (offset_for_time.h).
  LogResult<JobId> start_offset_for_time(Timestamp timestamp, Offset end);
  // Searches for the record with the largest timestamp below `end`. If several have it, the job finds the first.
  LogResult<JobId> start_latest_record(Offset end);

  // --- Epochs

  // Records that the leader epoch `epoch` starts at the log end. Leaders and followers do so even if nothing is ever
  // appended in the epoch.
  LogResult<> begin_epoch(LeaderEpoch epoch);
  [[nodiscard]] const LeaderEpochs& epochs() const { return epochs_; }
  [[nodiscard]] EpochEnd epoch_end(LeaderEpoch epoch) const { return epochs().end_of(epoch, log_end_); }

  // --- Producers

  [[nodiscard]] const ProducerState& producers() const { return producers_; }
  VerificationGuard start_verification(ProducerId producer, ProducerEpoch epoch) {
    return producers_.start_verification(producer, epoch);
  }
  void drop_verification(ProducerId producer, VerificationGuard guard) {
    producers_.drop_verification(producer, guard);
  }
  // Readers of committed records stop here, at or below `high_watermark`. (As in Kafka, recovery after a clean shutdown
  // does not know of transactions that ended above the high watermark, and does not stop before them.)
  [[nodiscard]] Offset last_stable_offset(Offset high_watermark) const;
  // The high watermark never falls, so transactions that ended below it can be forgotten.
  void advance_high_watermark(Offset high_watermark);
  // The latest value passed to advance_high_watermark(). After a crash it may be a second old. The result
  // is capped at the log end, which a truncation may have lowered.
  [[nodiscard]] Offset last_high_watermark() const { return std::min(high_watermark_, log_end_); }
  void expire_producers(Timestamp now);
  // Notes which batches are older than the retry window, and forgets their producers if there are too many.
  void limit_producers(Instant now);
  // A follower that catches up receives old batches, and only its leader knows their age.
  void adopt_retries_start(Offset of_leader);

  // --- Durability (log_durability.cc), for the sync rounds

  // Whether the log has unsynced bytes or file names that no sync has taken yet. The journal may have copies of them.
  [[nodiscard]] bool dirty() const { return sync_.dirty(); }
  // Whether producers wait for batches that neither the journal nor a finished sync has taken.
  [[nodiscard]] bool needs_round() const {
    return state_ == LogState::ready && settings_->persisted && manifest_.end() < log_end_;
  }
  [[nodiscard]] int64_t unlisted_size() const;  // of these batches
  // Appends them to the journal. Memory must have all of them.
  void copy_to_journal();
  [[nodiscard]] SyncProgress& sync_progress() { return sync_; }
  // Has the files synced in the background.
  void request_flush();
  // The scope of a sync is the whole log, or the closed segments. Both include the file names.
  enum class SyncScope : uint8_t { all, closed };
  [[nodiscard]] bool has_unsynced(SyncScope what) const;
  // Not to be called while syncing().
  [[nodiscard]] SyncItem sync_item(SyncScope what, bool is_background);
  [[nodiscard]] bool syncing() const { return sync_.has_failed != nullptr; }
  // Applies the result of the item's syncs.
  void synced(const SyncItem& item, bool succeeded);
  // A frame that this log has waited for is durable.
  void journaled(const JournalWaiter& durable);
  void append_deferred_status();
  void append_to_checkpoint(bool is_shutdown);

  // --- The files beside closed segments: indexes, snapshot, side file, epochs (log_sealer.cc, seal_job.h)

  // Writes what is missing beside closed segments, and unlinks files that left the log and are due. At a shutdown
  // (`all`) also what belongs to the active segment, with a snapshot at the log end. Starts no job if there is nothing
  // to do, or if the log cannot be sealed now.
  std::optional<JobId> seal(Instant now, bool all);
  // The same for a caller that starts the job itself, and reports it with on_seal_started().
  std::unique_ptr<SealJob> make_seal(Instant now, bool all);
  void on_seal_started(JobId id) { seal_job_ = id; }

  // --- For retention and compaction (log.cc, log_loader.cc)

  [[nodiscard]] size_t segment_count() const { return segments_.size(); }
  [[nodiscard]] const Segment& segment(size_t index) const { return *segments_[index]; }
  [[nodiscard]] const Segment& active() const { return *segments_.back(); }
  // The index of the segment that holds `offset`, or of the first after it; segment_count() when there is none.
  [[nodiscard]] size_t segment_at(Offset offset) const;
  // The closed segments below this offset are synced themselves, and need no copy in the journal.
  [[nodiscard]] Offset flushed_end() const;
  [[nodiscard]] uint64_t generation() const { return generation_; }
  // Returns the time that tests have added to the ages of the log's records (time_advances.h), or null if they have
  // added none.
  [[nodiscard]] const RecordAges* record_ages() const {
    const TimeAdvances* advances = host_.time_advances;
    return advances == nullptr || advances->count() == 0 ? nullptr
                                                         : advances->find({topic_id(), partition().partition});
  }
  // Returns the time that tests have added to the age of one record. The result may be too high while the log is
  // dormant, and too low for an offset below the log start.
  [[nodiscard]] Duration added_age(Offset offset) const;

  // Drops the segments that lie whole below the log start, and returns how many. A seal unlinks their files,
  // file.delete.delay.ms from `now`.
  size_t release_below_log_start(Instant now);
  [[nodiscard]] size_t pending_deletion_count() const { return deletions_.count(); }
  [[nodiscard]] Instant unlink_due() const { return deletions_.due(); }  // never(): there is none
  // A compaction pass begins or ends. No truncation runs beside it: the flag becomes true when one waits, and the pass
  // should end. The last pass must not be replacing segments any more.
  std::shared_ptr<const std::atomic<bool>> begin_compaction();
  void end_compaction();
  // Puts `compacted` in the place of the closed segments from its base up to `end`, after the earlier replacements. Its
  // file is durable as "<base>.log.cleaned". The host is notified when it is done. Fails with not_ready when the log's
  // generation is not `generation`, or the first segment is gone: the next pass or startup removes the file.
  LogResult<> replace_segments(uint64_t generation, Offset end, LoadedSegment compacted, Offset removed_tombstones_end);
  [[nodiscard]] size_t replacement_count() const { return replacements_.size(); }  // that are not done
  [[nodiscard]] bool is_replacing() const { return !replacements_.empty(); }
  // Below this offset no key has two records. It must never be too high: later passes do not put these keys into their
  // map, so they would remove a tombstone before the value that it hides. So it rises only after the replacements that
  // were handed over, and it becomes 0 when the log is imported or truncated below it. The journal keeps it.
  [[nodiscard]] Offset compacted_end() const { return manifest_.status.compacted_end; }
  void set_compacted_end(Offset end);
  // Compaction may have dropped tombstones and transaction markers below this offset. A replica that ends lower may
  // lack them, and keep what they would have removed. After a restart it is unknown, so it covers all closed segments.
  // It rises at the moment of each removal, so a reader that remembers it notices what happens during its read.
  [[nodiscard]] Offset removed_tombstones_end() const { return removed_tombstones_end_; }
  void tombstones_removed_below(Offset end) { removed_tombstones_end_ = std::max(removed_tombstones_end_ + 1, end); }
  // Damage was found. Logged once; nothing is served from here on.
  void quarantine(std::string what);
  // The whole disk has failed, and the directory's owner reports that.
  void fail_with_disk();

  // Frees the disk space reserved above the active segment's end.
  void release_preallocation();
  // A job of this log ended. False when the log does not wait for it.
  bool completed(JobId id, Job& job);
  [[nodiscard]] bool has_running_jobs() const { return load_.job.has_value() || seal_job_.has_value() || syncing(); }
  // A failed log first writes the journal's copies into its files, so that a repair finds them there.
  [[nodiscard]] bool needs_redo() const { return load_.needs_redo; }
  // Frees memory that only a busy partition needs.
  void trim_memory();

 private:
  [[nodiscard]] LogResult<> check_ready() const;
  [[nodiscard]] LogResult<> check_open() const;  // for changes: ready, and no shutdown has begun
  [[nodiscard]] bool has_failed() const { return state_ == LogState::quarantined || state_ == LogState::offline; }
  void assert_invariants() const;  // of a ready log
  void set_state(LogState state);
  void go_offline(std::string what);
  void enter_failed_state(LogState state, std::string why);
  [[nodiscard]] std::string path_of(const Segment& segment) const { return directory() + "/" + segment.file_name(); }
  [[nodiscard]] Segment& active_segment() { return *segments_.back(); }
  [[nodiscard]] Segment* find_segment(Offset base);

  void raise_retries_start(Offset start);
  void forget_excess_producers();
  void count_producers();  // in the host, after they have changed

  // log_appender.cc
  [[nodiscard]] bool has_room_for(ProducerId producer);
  LogResult<> write(std::span<const BytesView> parts, int64_t size);
  LogResult<> roll_back_write(File& file, IoError cause);
  void preallocate_ahead(File& file, int64_t end);
  void mark_dirty(Segment& segment);
  // Updates everything after a batch was written. `header` as it is in the file.
  void apply_appended(const BatchHeader& header, const std::optional<ProducerBatch>& producer, Bytes body);

  // log_appender.cc: rolling
  LogResult<> begin_segment(Offset base);
  // Whether a test has advanced time between the last record and this batch. They must not share a segment then.
  [[nodiscard]] bool follows_time_advance(RecordPosition batch) const {
    const RecordAges* ages = record_ages();
    return ages != nullptr && ages->at(batch) != added_age(log_end_ - 1);
  }
  // Returns why the log must roll before it appends `size` bytes, or nothing if it need not. The active segment must
  // not be empty.
  [[nodiscard]] std::optional<Mark> roll_reason(int64_t size, Timestamp largest, Timestamp now) const;
  LogResult<> maybe_roll(int64_t size, Offset first_offset, Offset last_offset, Timestamp largest, Timestamp now);
  LogResult<> roll_for_offset_gap(Offset first_offset, Offset last_offset);
  bool undo_offset_gap_roll();

  // log_loader.cc
  void begin_load(std::optional<Offset> truncate_to);
  void advance();
  void advance_replacement();
  [[nodiscard]] bool admit_job();
  void start_job(std::unique_ptr<Job> job);
  void start_load_job();
  void announce_truncation();
  void announce_restart();
  void redone(const RedoJob& job);
  void changed(const ChangeJob& job);
  void loaded(LoadJob& job);
  void report_load(const LoadedLog& log);
  void load_failed(IoError error);
  void finish_load();
  void install_segments(LoadedLog& log, bool is_truncation, bool is_rewrite);
  void rewrite_unsynced();

  // log_reader.cc
  IoResult<FilePtr> open_segment(size_t index);
  // A segment's file for a job: it stays readable after it was unlinked. Null if no more files may stay open; the job
  // then opens it by its path.
  IoResult<FilePtr> lend_segment(size_t index);
  LogError lookup_failed(const Segment& segment, IoError error);
  JobId start_cold_read(Segment& segment, FilePtr file, Offset offset, int64_t size_max,
                        std::optional<int64_t> scrub_start);
  [[nodiscard]] Segment* find_unchanged(const SegmentSummary& summary);
  void cold_read_done(ColdRead& job);
  LogResult<JobId> start_search(std::span<const size_t> segments, TimestampSearch wanted, Timestamp timestamp,
                                Offset end);
  void search_done(const OffsetForTime& job);

  // log_durability.cc
  [[nodiscard]] LogStatus status() const;
  [[nodiscard]] LogManifest live_manifest() const;  // what the manifest will be when everything is synced
  [[nodiscard]] bool is_settled() const;            // everything is synced, and no job changes a file
  [[nodiscard]] size_t last_listed_segment() const;
  [[nodiscard]] Urgency lazy_urgency() const;
  [[nodiscard]] JournalRecord& begin_record(RecordKind kind);
  void add_epochs(JournalRecord& record) const;
  void append_record(const JournalRecord& record, Urgency urgency);
  void append_manifest(RecordKind kind);
  void await_frame();
  void defer_status();
  void advance_synced_end(Offset end);
  void request_round();
  void on_stale_sync(bool succeeded);
  void sync_failed(std::optional<Offset> then_truncate_to);

  // log_sealer.cc
  void sealed(const SealJob& job);
  [[nodiscard]] bool skips_seals() const;

  LogHost& host_;
  const LogNumber number_;
  LogManifest manifest_;
  FrameNumber awaited_frame_ = 0;  // has the last record that somebody waits for
  const bool is_metadata_log_;
  LogSettingsPtr settings_;
  LogState state_ = LogState::dormant;
  std::string failure_reason_;
  uint64_t generation_ = 1;

  Offset log_start_;
  Offset log_end_;
  Offset high_watermark_;
  std::vector<std::unique_ptr<Segment>> segments_;  // by base; a ready log has at least one
  Offset removed_tombstones_end_;
  LeaderEpochs epochs_;
  ProducerState producers_;
  size_t counted_producers_ = 0;
  RecentEnds recent_ends_;

  // While the log is dormant:
  bool is_exact_ = false;    // its files end where the manifest does
  bool was_served_ = false;  // readers may still hold slices of its files
  PendingLoad load_;
  struct Replacement {
    std::unique_ptr<Segment> segment;  // until it is in its place
    Offset end;
    Offset removed_tombstones_end;
    Offset compacted_end{};  // if it is the last one of a finished pass
    bool is_done = false;
  };
  std::vector<Replacement> replacements_;
  SyncProgress sync_;
  PendingSeal pending_seal_;
  SegmentDeletionQueue deletions_;

  // False means that the directory has only segments and partition.metadata. True means that it may have more.
  bool has_auxiliary_files_ = false;
  bool append_failing_ = false;                              // the last write failed
  std::shared_ptr<std::atomic<bool>> compaction_cancelled_;  // set while a compaction pass runs; true: it should end
  // A scrub has found this damage in an unsynced segment. The log is quarantined for it once a sync up to `end` has
  // succeeded.
  struct SuspectedDamage {
    std::string what;
    Offset end;
    uint64_t generation;
  };
  std::unique_ptr<SuspectedDamage> suspected_;
  std::optional<JobId> seal_job_;
  std::vector<JobId> read_jobs_;  // cold reads and searches by time
};

}  // namespace ottla
