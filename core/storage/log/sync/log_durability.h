// Makes a Log durable. It owns the manifest, which is what the log has told the journal (log_manifest.h), and it tracks
// what is still unsynced. Appends and rolls destroy nothing, so the manifest follows them. Any change that removes
// bytes is durable in the journal before a file changes.
//
// A batch becomes durable in one of two ways: the journal takes a copy, or a round syncs the log's files
// (sync_rounds.h). After a copy the files stay dirty until the next checkpoint. Only one sync of a log runs at a time,
// and copies continue while it runs.
//
// The page cache is not trusted after a failed sync. The log writes the journal's copies again, continues in a new
// file, and appends the rest from memory (unsynced_batches.h), unnoticed by readers. If memory lacks a batch, it goes
// offline.
#pragma once

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "core/storage/log/log_types.h"
#include "core/storage/log/segment/segment.h"
#include "core/storage/log/sync/unsynced_batches.h"

namespace ottla {

// A sync covers the whole log, or only its closed segments. Both include the file names.
enum class SyncScope : uint8_t { all, closed };

class LogDurability {
 public:
  LogDurability(Log& log, LogHost& host, LogManifest manifest);

  [[nodiscard]] const LogManifest& manifest() const { return manifest_; }
  // The disk has everything below this offset, in the log's files or in the journal.
  [[nodiscard]] Offset synced_end() const { return synced_end_; }
  // Below this offset the files of closed segments are synced, so their batches need no copy in the journal.
  [[nodiscard]] Offset flushed_end() const;
  // Returns the durable log start, which no crash can lower.
  [[nodiscard]] Offset durable_log_start() const { return durable_log_start_; }
  // Returns whether the log has failed with acknowledged records that may be only in the page cache.
  [[nodiscard]] bool has_failed_unsynced() const;
  // Asks for a sync of the files in the background.
  void request_flush();
  // Clears Log::may_lack_records().
  void set_complete();

  // --- For the sync rounds and the checkpoints

  // Returns whether producers are waiting for batches that neither the journal nor a finished sync has covered.
  [[nodiscard]] bool needs_round() const;
  // Returns the size of the batches that the manifest does not list yet.
  [[nodiscard]] int64_t unlisted_size() const;
  // The journal can copy the unsynced batches only if all of them are in memory.
  [[nodiscard]] bool can_copy() const { return batches_.complete(); }
  // Returns whether a sync of the log's files would have to cover the whole disk, or wait for a running sync.
  [[nodiscard]] bool would_sync_slowly() const;
  void copy_to_journal();
  void append_deferred_status();
  void append_to_checkpoint(bool is_shutdown);
  void on_frame_durable(const JournalWaiter& durable);

  // Returns whether the log has bytes or file names that no sync has started on. The journal may have copies of the
  // bytes.
  [[nodiscard]] bool dirty() const { return are_bytes_dirty_ || are_names_dirty_; }
  [[nodiscard]] bool has_unsynced(SyncScope what) const;
  [[nodiscard]] bool syncing() const { return has_sync_failed_ != nullptr; }
  [[nodiscard]] bool syncing_for_producers() const { return syncing() && !is_background_sync_; }
  // Returns what a job has to sync. The log is syncing() until end_sync() applies the result.
  [[nodiscard]] SyncItem begin_sync(SyncScope what, bool is_background);
  void end_sync(const SyncItem& item, bool succeeded);

  // A log enters each queue of the rounds only once. enter_dirty_queue() returns false if it is already there.
  [[nodiscard]] bool enter_dirty_queue() { return !std::exchange(is_queued_as_dirty_, true); }
  void leave_dirty_queue() { is_queued_as_dirty_ = false; }
  void leave_round_queue() { is_queued_for_round_ = false; }
  // Frees memory that only a busy partition needs.
  void trim_memory();

  // --- For the other parts of the log: records. The log waits for a record whose urgency is `now`.

  [[nodiscard]] JournalRecord& begin_record(RecordKind kind);
  void append_record(const JournalRecord& record, Urgency urgency);
  void append_manifest(RecordKind kind, LogManifest manifest, Urgency urgency);
  // Returns whether all journal records that the log waits for are durable.
  [[nodiscard]] bool is_journaled() const { return host_.journal.is_durable(awaited_frame_); }
  // Returns the manifest as it will be when everything is synced.
  [[nodiscard]] LogManifest live_manifest() const;
  [[nodiscard]] Offset high_watermark() const { return high_watermark_; }
  void set_high_watermark(Offset high_watermark);
  // set_topic_id() and discard_manifest() write no journal record. The load that follows them does.
  void set_topic_id(const TopicId& topic_id) { manifest_.topic_id = topic_id; }
  void discard_manifest();

  // --- For the other parts of the log: unsynced changes

  void mark_dirty(Segment& segment);
  void on_appended(const BatchHeader& header, Bytes&& body, Offset base);
  void on_segment_created();
  void on_segment_removed() { are_names_dirty_ = true; }
  void on_policy_changed();
  void on_loaded(bool is_truncation, bool is_rewrite);
  void on_failed();
  void unload();
  void request_round();
  [[nodiscard]] std::vector<UnsyncedBatch> take_unsynced() { return batches_.take(); }
  // Must be called only while syncing() is true.
  [[nodiscard]] bool has_sync_failed() const { return *has_sync_failed_; }
  [[nodiscard]] uint64_t sync_all_failures() const { return sync_all_failures_; }

 private:
  [[nodiscard]] LogStatus status() const;
  [[nodiscard]] size_t last_listed_segment() const;
  [[nodiscard]] Urgency lazy_urgency() const;
  void add_epochs(JournalRecord& record) const;
  void await_frame();
  void advance_synced_end(Offset end);
  void on_stale_sync(bool succeeded);
  void sync_failed();

  Log& log_;
  LogHost& host_;
  LogManifest manifest_;
  // This frame of the journal holds the last record that the log waits for.
  FrameNumber awaited_frame_ = 0;
  Offset high_watermark_;
  Offset synced_end_;
  Offset durable_log_start_;
  UnsyncedBatches batches_;

  // The running sync sets this flag if it fails. The pointer is null if no sync runs.
  std::shared_ptr<const std::atomic<bool>> has_sync_failed_;
  // Disk::sync_all_failure_count() had this value before the log's first unsynced write (closed_files.h).
  uint64_t sync_all_failures_ = 0;
  // Counts consecutive failed syncs.
  uint32_t failure_count_ = 0;
  // The flag is set if the sync is a background sync, which no producer waits for.
  bool is_background_sync_ = false;
  bool are_bytes_dirty_ = false;
  bool are_names_dirty_ = false;

  // Each flag means that the log is already in one of the host's sync queues, and must not be added again.
  bool is_flush_requested_ = false;
  bool is_queued_for_round_ = false;
  bool is_queued_as_dirty_ = false;
  bool is_status_deferred_ = false;
};

}  // namespace ottla
