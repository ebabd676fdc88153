// A data directory: the logs of its partitions, and what they share: the lock, the checkpoints, the pool of open files,
// and the sync rounds. A broker with several data directories has several of these.
//
// Start. It takes the lock, reads the checkpoints and lists the directory once, without opening any partition
// directory. Every partition is dormant then, and loads at its first use. Before anything changes, the start durably
// removes the clean shutdown file.
//
// Checkpoints. `ottla.checkpoint` has what recovery needs to know of every partition; Kafka's two files have a part of
// that. They are written every checkpoint_interval, before a truncation below a recovery point in them, and at a
// shutdown. Above a recovery point recovery trusts only batches. So a checkpoint may be old or missing, but never ahead
// of the log.
//
// Sync. One round at a time covers every `persisted` log that was dirty when the round began. It is split into jobs
// that may run at once, and the next round begins when all are done: that is group commit. Logs that are not persisted
// are "lazy". They have rounds of their own, one job at a time, which delay no producer: over closed segments some time
// after they closed, and over everything at each checkpoint. Only the names of their new files go with the `persisted`
// logs.
//
// Jobs. Everything that waits for a device is a job of `jobs`, and its result comes to completed(). All else happens on
// one loop.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/entropy.h"
#include "core/base/hash_map.h"
#include "core/io/job.h"
#include "core/log/log.h"
#include "core/log/log_host.h"
#include "core/log/sync/flush_schedule.h"

namespace ottla {

class SyncJob;

struct LogDirectoryOptions {
  size_t files_open_max = 512;
  Duration checkpoint_interval = Duration::from_s(60);
  Duration expiry_interval = Duration::from_s(600);  // of producers
  size_t sync_jobs_max = 4;                          // of one round
  // How long a closed segment of a lazy log waits for its sync. By then the system has written most of it, or retention
  // has released it.
  Duration closed_sync_delay = Duration::from_s(10);
  // Files with unsynced bytes are kept open. When there are more of them than this, lazy logs are synced at once.
  size_t unsynced_files_max = 256;
  size_t sync_all_above = 256;  // with so many files in a round, sync_all() is cheaper than one sync each
  LogNumber first_number{1};    // each directory of a broker has a range of its own
  LogSettingsPtr settings = std::make_shared<const LogSettings>();  // of a log until it gets its topic's
};

// Something happened to this log that the directory's owner may react to. The log itself shows what.
struct LogChangeEvent {
  LogNumber log{0};
};

class LogDirectory final : public LogHost {
 public:
  using Options = LogDirectoryOptions;

  // Blocks, because recovery has nothing else to do. Fails with `locked` when another process has the directory.
  static IoResult<std::unique_ptr<LogDirectory>> start(Disk& disk, Jobs& jobs, LogSink& sink, Marks& marks,
                                                       Entropy& entropy, Options options, Instant now);
  ~LogDirectory() override;

  // --- Partitions
  [[nodiscard]] Log* find(const TopicPartition& partition);
  [[nodiscard]] Log* find(LogNumber number);
  [[nodiscard]] Log* next_after(const TopicPartition& partition);  // in order; TopicPartition{}: the first
  [[nodiscard]] std::vector<TopicPartition> partitions() const;    // in order
  [[nodiscard]] size_t partition_count() const { return logs_.size(); }
  // Fails with not_ready while jobs still run for an earlier log of this name, because they know its files by their
  // paths. The same holds while a checkpoint on the disk lists an earlier log of the same topic, whose replica was
  // reassigned away and back: the next startup would miss records that the new log never had.
  LogResult<Log*> create(const TopicPartition& partition, const TopicId& topic_id, LogSettingsPtr settings,
                         Offset start = Offset(0));
  // Renames the partition directory so that it counts as deleted, and starts a job that deletes it. The Log is gone
  // when this returns.
  LogResult<> remove(const TopicPartition& partition);
  // The same, but keeps the files: the partition directory gets Kafka's name for a stray one, and stays for an operator
  // to inspect. Returns that name.
  LogResult<std::string> mark_stray(const TopicPartition& partition);
  // The shutdown before this startup was clean, so the ends of dormant logs are exact.
  [[nodiscard]] bool started_clean() const { return started_clean_; }

  // --- Turns of the loop
  void tick(Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  // Begins rounds over everything that is dirty, unless they run already.
  void sync();
  // Begins the rounds that are due: over `persisted` logs, and over closed segments of lazy ones, or over all of those
  // when a checkpoint is due or too many files are kept open. To be called after a turn's appends.
  void sync_due();
  // How long the last round over `persisted` logs took, once after it has ended.
  std::optional<Duration> take_round_time() { return std::exchange(round_time_, std::nullopt); }
  [[nodiscard]] bool syncing() const { return !round_.empty() || lazy_round_.has_value(); }
  // Writes the checkpoints now, or again as soon as a write that runs is done.
  void write_checkpoints();
  // Returns false and leaves the result alone when the job is not this directory's.
  bool completed(JobId id, JobResult&& result);
  std::vector<LogChangeEvent> take_change_events();

  // --- Stop. Jobs sync, seal and checkpoint everything. The process may end when stopped(). Appends and truncations
  // fail with not_ready from here on.
  void stop();
  [[nodiscard]] bool stopping() const { return shutdown_phase_ != ShutdownPhase::none; }
  [[nodiscard]] bool stopped() const { return shutdown_phase_ == ShutdownPhase::stopped; }

  // To be called when a job of a log ended whose result goes elsewhere: a compaction pass.
  void job_ended(JobId id);

  // --- LogHost
  JobId start(LogNumber log, std::unique_ptr<Job> job) override;
  void on_dirty(Log& log) override;
  void on_new_segment(Log& log) override;
  void on_deletion_scheduled(Log& log, Instant due) override;
  void on_disk_full() override;
  void lower_recovery_point(Log& log) override;
  void notify_changed(Log& log) override;

 private:
  LogDirectory(Disk& disk, Jobs& jobs, LogSink& sink, Marks& marks, Entropy& entropy, Options options);

  static constexpr Duration kRetryDelay = Duration::from_s(1);

  // The contents of the checkpoints, by partition.
  using Origins = std::map<TopicPartition, CheckpointedLogState>;
  IoResult<> remove_stale_files_after_kafka();
  IoResult<> read_checkpoints(Origins& origins);
  IoResult<> read_offsets(std::string_view file, Offset CheckpointedLogState::*field, Origins& origins);
  IoResult<> add_dormant(Origins& origins);
  IoResult<> remove_clean_shutdown_file();
  using Syncing = std::pair<std::vector<LogNumber>*, Log::SyncScope>;
  std::vector<SyncItem> take_items(std::initializer_list<Syncing> queues);
  void start_persisted_round();
  void start_lazy_round(std::vector<LogNumber>& logs, Log::SyncScope what);
  void delete_due_segments();
  [[nodiscard]] bool should_sync_all(const std::vector<SyncItem>& items) const;
  void sync_done(SyncJob& job);
  void checkpoints_done(bool succeeded);
  [[nodiscard]] bool is_in_checkpoint(const TopicPartition& partition, const TopicId& topic_id) const;
  void start_checkpoint_job(bool clean);
  void seal_all();
  void advance_shutdown();
  LogNumber next_number() { return LogNumber(next_number_++); }
  LogResult<> detach(const TopicPartition& partition, const std::string& directory);

  Jobs& jobs_;
  Entropy& entropy_;
  Options options_;
  std::unique_ptr<DirectoryLock> lock_;
  std::map<TopicPartition, std::unique_ptr<Log>> logs_;
  HashMap<LogNumber, Log*> by_number_;
  uint64_t next_number_;
  HashMap<JobId, LogNumber> log_jobs_;
  std::map<TopicPartition, std::vector<JobId>> orphaned_jobs_;  // jobs of logs that were removed

  // Logs with something for the next round. A log may be listed several times.
  std::vector<LogNumber> dirty_;      // `persisted` logs
  std::vector<LogNumber> lazy_;       // logs that are not persisted
  std::vector<LogNumber> names_;      // lazy logs with new files, whose names go with the `persisted` logs
  std::vector<LogNumber> closed_;     // lazy logs that closed a segment
  Instant closed_due_;                // when the first of closed_ is to be synced
  FlushSchedule flushes_;             // lazy logs that flush.ms or flush.messages wants synced soon
  std::vector<LogNumber> flush_now_;  // those of them that are due
  std::vector<LogNumber> deletions_;  // with files to unlink
  Instant next_unlink_ = Instant::never();
  std::vector<JobId> round_;  // the jobs of the round over `persisted` logs
  std::optional<JobId> lazy_round_;
  bool lazy_due_ = false;  // the next lazy round takes all of lazy_

  std::optional<JobId> seal_all_job_;
  std::optional<JobId> checkpoint_job_;
  bool checkpoint_again_ = false;
  std::vector<std::pair<LogNumber, Offset>> checkpointing_;  // the recovery points that are being written
  // Logs that are gone, and that the checkpoints on the disk may name. They do until one that began later is written.
  struct RemovedLog {
    TopicId topic_id;
    uint64_t checkpoint = 0;  // the last one that may name it
  };
  std::map<TopicPartition, RemovedLog> removed_logs_;
  uint64_t last_checkpoint_ = 0;                     // counts those that have begun
  std::vector<LogNumber> awaiting_checkpoint_;       // logs that wait for the checkpoints being written
  std::vector<LogNumber> awaiting_next_checkpoint_;  // logs that wait for the ones after those

  std::vector<LogNumber> changed_;
  Instant now_;
  Instant next_checkpoint_;
  Instant next_expiry_;
  bool started_clean_ = false;
  enum class ShutdownPhase : uint8_t { none, waiting, syncing, sealing, checkpointing, stopped };
  ShutdownPhase shutdown_phase_ = ShutdownPhase::none;
  Instant round_started_at_;  // the last one over `persisted` logs
  std::optional<Duration> round_time_;
};

}  // namespace ottla
