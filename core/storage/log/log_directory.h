// A data directory: the logs of its partitions, and what they share: the lock, the journal, the pool of open files, and
// the sync rounds. A broker with several data directories has several of these.
//
// At startup the directory takes its lock, reads the journal and lists its entries once (directory_recovery.h). Every
// partition is dormant then, and loads at its first use.
//
// Everything that waits for a device runs as a job, whose result comes to completed(). All else happens on one event
// loop. Syncs run in rounds (sync_rounds.h). Loads (load_queue.h), seals (seal_queue.h) and deletions run a few at a
// time, and only the numbers or names of the others are queued. A walk over all logs takes a few of them in each turn.
// So the number of jobs, the number of open files and the length of a turn do not grow with the number of logs.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/base/entropy.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/io/job.h"
#include "core/foundation/model/limits/units.h"
#include "core/storage/log/directory/checkpointer.h"
#include "core/storage/log/directory/detached_folders.h"
#include "core/storage/log/directory/directory_recovery.h"
#include "core/storage/log/directory/log_table.h"
#include "core/storage/log/directory/seal_queue.h"
#include "core/storage/log/load/load_queue.h"
#include "core/storage/log/log.h"
#include "core/storage/log/log_host.h"
#include "core/storage/log/sync/sync_rounds.h"

namespace ottla {

struct LogDirectoryOptions {
  size_t files_open_max = 512;
  // This many logs may load at the same time for requests, and as many in the background.
  size_t loads_max = 16;
  int64_t turn_work_max = kTurnWorkDefault;
  // A directory with at least this many logs writes no indexes and checksums for the small ones. Its startup syncs the
  // whole disk once instead of each log.
  size_t many_logs_min = 1024;
  // At this interval all dirty files are synced, and the logs write their missing indexes and checksums.
  Duration checkpoint_interval = Duration::from_s(60);
  // At this interval the logs forget expired producers.
  Duration expiry_interval = Duration::from_s(600);
  ProducerLimit producers{.retry_window = Duration::from_s(360)};
  // One sync round is split into at most this many jobs.
  size_t sync_jobs_max = 4;
  // A closed segment of a log without ottla.durability=persisted waits this long for its sync. By then the operating
  // system has written most of it, or retention has released it.
  Duration closed_sync_delay = Duration::from_s(10);

  // A background round with at least this many files calls sync_all(), which is cheaper than syncing each file.
  size_t sync_all_above = 256;
  // The size comes from ottla.journal.file.bytes.
  int64_t journal_file_size_max = 64 * limits::kMiB;
  // If a persisted log has more new bytes than this in a sync round, it syncs its own files instead of copying the
  // bytes into the journal.
  int64_t copy_size_max = 128 * limits::kKiB;
  // Each data directory of a broker has its own range of log numbers.
  LogNumber first_number{1};
  OtherDirectories other_directories{};
  // A log uses these settings until it gets those of its topic.
  LogSettingsPtr settings = std::make_shared<const LogSettings>();
};

// Tells the directory's owner that a log has changed in a way that may need a reaction. The owner inspects the log to
// see what changed.
struct LogChangeEvent {
  LogNumber log{0};
};

class LogDirectory final : public LogHost {
 public:
  using Options = LogDirectoryOptions;

  // Recovers and opens a data directory. The call blocks, because the node has nothing else to do during recovery.
  // Fails with `locked` if another process has the directory.
  static IoResult<std::unique_ptr<LogDirectory>> start(Disk& disk, Jobs& jobs, LogSink& sink, Marks& marks,
                                                       Entropy& entropy, Options options, Instant now);
  ~LogDirectory() override;

  // --- Partitions
  [[nodiscard]] Log* find(const TopicPartition& partition) { return logs_.find(partition); }
  [[nodiscard]] Log* find(LogNumber number) override { return logs_.find(number); }
  // next_after() and visit_from() iterate over the logs as the functions of LogTable do.
  [[nodiscard]] Log* next_after(const TopicPartition& partition) { return logs_.next_after(partition); }
  template <class Visit>
  bool visit_from(TopicPartition& position, Visit&& visit) {
    return logs_.visit_from(position, std::forward<Visit>(visit));
  }
  // Returns all partitions in sorted order.
  [[nodiscard]] std::vector<TopicPartition> partitions() const;
  [[nodiscard]] size_t partition_count() const { return logs_.size(); }
  // Fails with not_ready for a moment after the removal of a log of this name (log_table.h).
  LogResult<Log*> create(const TopicPartition& partition, const TopicId& topic_id, LogSettingsPtr settings,
                         Offset start = Offset(0));
  // Renames the partition directory so that it counts as deleted, and starts a job that deletes it. The Log is gone
  // when this returns.
  LogResult<> remove(const TopicPartition& partition);
  // Removes a log like remove(), but keeps its files for an operator to inspect. The partition directory gets Kafka's
  // name for a stray directory. Returns that name.
  LogResult<std::string> mark_stray(const TopicPartition& partition);
  // Returns the logs whose folders were found in other data directories at startup. Each is returned once, and the
  // caller removes it from the journal.
  std::vector<LogManifest> take_moved_logs() { return std::exchange(moved_logs_, {}); }
  // Gives a log that was moved here, and has no manifest, what the old data directory's journal knew. Call it before
  // the first turn of the event loop.
  void adopt(const LogManifest& former);
  // --- Damage
  // Sets a log aside like mark_stray(), under a name that depends only on the partition and its topic id. If an earlier
  // log has that name, this log is deleted instead, because it holds only what was copied since.
  LogResult<> set_aside_damaged(const TopicPartition& partition, const TopicId& topic_id);
  [[nodiscard]] DetachedFolders& folders() { return folders_; }
  // Replaces a quarantined log, which must have no jobs, with a dormant one. If its files were repaired, its manifest
  // is rebuilt from them.
  void reopen(const TopicPartition& partition, bool is_mended);
  [[nodiscard]] bool has_jobs(const Log& log) const { return logs_.has_jobs(log.number()) || log.loader.needs_redo(); }
  // Returns the loss reports (salvage.h) that were found at startup. Each is returned once.
  std::vector<std::string> take_loss_reports() { return std::exchange(loss_reports_, {}); }
  // Called when the disk has failed. All logs go offline, and nothing is written any more.
  void fail();
  [[nodiscard]] bool has_failed() const { return has_failed_; }

  // Returns true if the log was found at startup, and false if it was created later.
  [[nodiscard]] bool was_found(const Log& log) const { return log.number().value() < found_end_; }
  // Returns whether a log that was found at startup may lack records, for example because a sync has failed.
  [[nodiscard]] bool may_have_lost_records() const { return may_have_lost_records_; }

  // --- Turns of the loop
  // Nothing expires while the wall clock is not trusted.
  void tick(Instant now, Timestamp wall, bool is_clock_trusted = true);
  [[nodiscard]] Instant next_deadline() const;
  // Begins the sync rounds that are due. Call it after the appends of each turn of the event loop.
  void sync_due();
  // Begins the sync rounds that make all batches and all journal records durable, unless those rounds are already
  // running.
  void sync();
  // Like sync(), but also syncs the segment files whose batches are durable only as copies in the journal.
  void sync_files();
  // Begins a checkpoint of the journal even though the journal is not full.
  void checkpoint();
  // Returns the duration of the last sync round that somebody waited for. Each duration is returned once.
  std::optional<Duration> take_round_time() { return rounds_.take_round_time(); }
  [[nodiscard]] bool syncing() const { return rounds_.running(); }
  [[nodiscard]] Instant oldest_sync_began() const { return rounds_.oldest_began(); }
  // Returns the work done since the last tick, in the units of turn_budget.h.
  [[nodiscard]] int64_t turn_work() const { return turn_work_; }
  [[nodiscard]] size_t waiting_load_count() const { return loads_.waiting_count(); }
  // Returns false and leaves the result alone when the job is not this directory's. Otherwise it may take the result.
  bool completed(JobId id, JobResult&& result);
  std::vector<LogChangeEvent> take_change_events();

  // --- Stop. Jobs sync, seal and checkpoint everything. The process may end when stopped(). Appends and truncations
  // fail with not_ready from here on. The stop is clean only if all records are durable, including those that an
  // earlier process has left unsynced.
  void stop();
  [[nodiscard]] bool stopping() const { return shutdown_phase_ != ShutdownPhase::none; }
  [[nodiscard]] bool stopped() const { return shutdown_phase_ == ShutdownPhase::stopped; }

  // Must be called when a job of a log has ended whose result does not go to the log, such as a compaction pass.
  void job_ended(JobId id);

  // --- LogHost
  JobId start(LogNumber log, std::unique_ptr<Job> job) override;
  [[nodiscard]] bool may_pin(const Log& log) const override;
  [[nodiscard]] bool admit_load(const Log& log, JobPriority priority) override;
  void on_dirty(Log& log) override { rounds_.on_dirty(log, now_); }
  void on_appended(Log& log) override { rounds_.on_appended(log); }
  void on_flush_due(Log& log) override { rounds_.on_flush_due(log); }
  void on_segment_closed(Log& log) override { rounds_.on_segment_closed(log, now_); }
  void on_deletion_scheduled(Log& log, Instant due) override { seals_.on_deletion_scheduled(log, due); }
  void on_seal_due(Log& log) override { seals_.on_seal_due(log); }
  void on_disk_full() override;
  void flush_journal(Log& log) override;
  void notify_changed(Log& log) override;

 private:
  LogDirectory(Disk& disk, Jobs& jobs, LogSink& sink, Marks& marks, Entropy& entropy, Options options);

  IoResult<> recover(Instant now);
  Log& add(std::unique_ptr<Log> log);
  LogResult<> detach(const TopicPartition& partition, const std::string& folder);
  // Returns the unique part of the name that a partition's folder gets when it is renamed to "-delete" or "-stray".
  Uuid unique_of(const TopicPartition& partition);
  bool dispatch(JobId id, JobResult& result);
  [[nodiscard]] bool has_unsynced_found_logs() const;
  void advance_shutdown();
  [[nodiscard]] Instant next_producer_walk() const;
  LogNumber next_number() { return LogNumber(next_number_++); }
  [[nodiscard]] size_t logs_per_turn() const {
    return static_cast<size_t>(std::max<int64_t>(options_.turn_work_max / 2, 1));
  }

  Jobs& jobs_;
  Entropy& entropy_;
  const Options options_;
  std::unique_ptr<DirectoryLock> lock_;
  uint64_t next_number_;
  // The logs that were found at startup have numbers below this one.
  uint64_t found_end_ = 0;

  LogTable logs_;
  SyncRounds rounds_;
  LoadQueue loads_;
  SealQueue seals_;
  Checkpointer checkpointer_;
  DetachedFolders folders_;

  struct LogJob {
    LogNumber log;
    std::string_view name;
    JobPriority priority;
  };
  CounterMap<JobId, LogJob> log_jobs_;
  std::optional<JobId> disk_sync_job_;
  std::vector<std::string> loss_reports_;
  std::vector<LogManifest> moved_logs_;
  std::vector<LogNumber> changed_;

  Instant now_;
  int64_t turn_work_ = 0;
  Instant next_sync_;
  Instant next_expiry_;
  LogWalk expiry_walk_;
  Instant producers_walked_at_;
  LogWalk producer_walk_;
  bool is_completing_ = false;
  bool has_failed_ = false;
  bool may_have_lost_records_ = false;
  enum class ShutdownPhase : uint8_t { none, syncing, sealing, checkpointing, stopped };
  ShutdownPhase shutdown_phase_ = ShutdownPhase::none;
};

}  // namespace ottla
