// How much of a log is durable: the synced end, what no sync round has taken yet, and the batches that memory keeps in
// case a sync fails. Each Segment knows itself whether its file has unsynced bytes (segment.h).
//
// A round takes what is dirty (begin) and reports how it went (ended, then succeeded). One runs at a time, and what
// becomes dirty meanwhile waits for the next.
//
// A new partition directory and its metadata file are synced by the first round. Until then the log should not begin a
// second segment: if a power loss lost the first one's name and kept the second's, recovery would mistake the second's
// base for the log start, and would not notice the loss.
#pragma once

#include <cstdint>
#include <utility>

#include "core/log/log_types.h"
#include "core/log/segment/file_pool.h"
#include "core/log/sync/unsynced_batches.h"

namespace ottla {

class SyncProgress {
 public:
  explicit SyncProgress(Offset end) : end_(end) {}

  // Returns the synced end. All offsets below it are on the disk.
  [[nodiscard]] Offset end() const { return end_; }
  // Nothing is dirty, and the disk has everything up to `end`: a load has synced it. The batches in memory stay until
  // they are written again or dropped.
  void set_end(Offset end);

  // --- What the next round has to take
  [[nodiscard]] bool dirty() const { return bytes_dirty_ || names_dirty_; }
  [[nodiscard]] bool bytes_dirty() const { return bytes_dirty_; }
  [[nodiscard]] bool names_dirty() const { return names_dirty_; }
  // `sync_all_failures`: as in ClosedFiles.
  void bytes_changed(uint64_t sync_all_failures) {
    if (!bytes_dirty_ && directory_ != DirectoryState::created) sync_all_failures_ = sync_all_failures;
    bytes_dirty_ = true;
  }
  [[nodiscard]] uint64_t sync_all_failures() const { return sync_all_failures_; }
  // Notes that a flush is requested. Returns false if one was requested since the last round over all bytes began.
  bool take_flush() { return !std::exchange(flush_requested_, true); }
  void names_changed() { names_dirty_ = true; }
  // Keeps the metadata file open if `may_pin`.
  void on_directory_created(FilePool& files, const FilePtr& metadata, bool may_pin, uint64_t sync_all_failures);
  [[nodiscard]] bool directory_is_durable() const { return directory_ == DirectoryState::durable; }

  // --- Rounds
  [[nodiscard]] bool is_running() const { return running_; }
  // Adds names and the metadata file to `item`. `all`: the round takes every dirty byte, not a part of them.
  void begin(FilePool& files, bool all, SyncItem& item);
  void ended() {
    running_ = false;
    metadata_.close();
  }
  // The item's syncs succeeded, and the log was not truncated since. True when the synced end moved.
  bool succeeded(const SyncItem& item);
  // Whether the unsynced batches can be written again after a failed sync. `persisted`: the log keeps them.
  [[nodiscard]] bool can_rewrite(bool persisted) const { return persisted && batches_.complete(); }
  // Counts a failure. True when there were so many in a row that the disk counts as failed.
  bool record_failure() { return ++failures_ > kFailuresMax; }
  // Closes the metadata file, because no round will come any more.
  void abandon();

  [[nodiscard]] UnsyncedBatches& batches() { return batches_; }

 private:
  static constexpr uint32_t kFailuresMax = 3;

  enum class DirectoryState : uint8_t { created, syncing, durable };

  Offset end_;
  bool bytes_dirty_ = false;
  bool names_dirty_ = false;
  bool running_ = false;
  DirectoryState directory_ = DirectoryState::durable;
  bool flush_requested_ = false;
  PooledFile metadata_;  // pinned while it is unsynced, if it could be
  uint64_t sync_all_failures_ = 0;
  uint32_t failures_ = 0;  // in a row
  UnsyncedBatches batches_;
};

}  // namespace ottla
