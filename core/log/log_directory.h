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
// Jobs. Everything that waits for a device is a job of `jobs`, and its result comes to completed(). All else happens on
// one loop. Syncs go in rounds (sync_rounds.h). Loads (load_queue.h), seals and deletions run a few at a time, and the
// rest wait as numbers or names. A walk over all logs takes some of them in each turn. So neither the jobs, nor the
// open files, nor the length of a turn grow with the number of logs.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/entropy.h"
#include "core/base/hash_map.h"
#include "core/base/turn_budget.h"
#include "core/io/job.h"
#include "core/log/load/load_queue.h"
#include "core/log/log.h"
#include "core/log/log_host.h"
#include "core/log/sync/sync_rounds.h"

namespace ottla {

struct LogDirectoryOptions {
  size_t files_open_max = 512;  // in the pool
  size_t loads_max = 16;        // of each priority, at one time
  int64_t turn_work_max = kTurnWorkDefault;
  // A directory with at least this many logs does not seal the small ones. Its startup syncs the whole disk once
  // instead of each log.
  size_t many_logs_min = 1024;
  Duration checkpoint_interval = Duration::from_s(60);
  Duration expiry_interval = Duration::from_s(600);  // of producers
  size_t sync_jobs_max = 4;                          // of one round
  // How long a closed segment of a lazy log waits for its sync. By then the system has written most of it, or retention
  // has released it.
  Duration closed_sync_delay = Duration::from_s(10);

  size_t sync_all_above = 256;  // with so many files in a round, sync_all() is cheaper than one sync each
  LogNumber first_number{1};    // each directory of a broker has a range of its own
  // A log uses these settings until it gets those of its topic.
  LogSettingsPtr settings = std::make_shared<const LogSettings>();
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
  [[nodiscard]] Log* find(LogNumber number) override;
  [[nodiscard]] Log* next_after(const TopicPartition& partition);  // in order; TopicPartition{}: the first
  // Calls `visit(log)` for the logs after `position` in order, until it returns false, and moves `position` along. It
  // may not add or remove a log. Returns true when no log is left.
  template <class Visit>
  bool visit_from(TopicPartition& position, Visit&& visit) {
    for (auto at = logs_.upper_bound(position); at != logs_.end(); ++at) {
      if (visit(*at->second)) continue;
      position = at->first;
      return std::next(at) == logs_.end();
    }
    return true;
  }
  [[nodiscard]] std::vector<TopicPartition> partitions() const;  // in order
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
  // --- Damage
  // As mark_stray(), under a name that depends only on the partition and its topic id. If an earlier log has that name,
  // this one is deleted instead: it holds only what was copied since.
  LogResult<> set_aside_damaged(const TopicPartition& partition, const TopicId& topic_id);
  // Returns the name of the folder that set_aside_damaged() has made, if there is one.
  [[nodiscard]] std::optional<std::string> find_damaged(const TopicPartition& partition, const TopicId& topic_id) const;
  // Renames that folder, so that only an operator deletes it: the epoch replaces the start of the id in its name.
  std::optional<std::string> keep_damaged(const TopicPartition& partition, const TopicId& topic_id, LeaderEpoch epoch);
  // Lists the folders that set_aside_damaged() and keep_damaged() have made, the newest first. An operator may have
  // deleted some.
  [[nodiscard]] std::vector<std::string> list_damaged(const TopicPartition& partition, const TopicId& topic_id) const;
  void delete_damaged(const TopicPartition& partition, const TopicId& topic_id);
  // Puts a dormant log in the place of a quarantined one whose files were repaired. No job of it may be running.
  void reopen(const TopicPartition& partition);
  [[nodiscard]] bool has_jobs(const Log& log) const { return holders_.find(log.number()) != nullptr; }
  // Returns the loss reports (salvage.h) that were found at startup, once.
  std::vector<std::string> take_loss_reports() { return std::exchange(loss_reports_, {}); }
  // The disk has failed. All logs go offline, and nothing is written any more.
  void fail();
  [[nodiscard]] bool has_failed() const { return has_failed_; }

  // The shutdown before this startup was clean, so the ends of dormant logs are exact.
  [[nodiscard]] bool started_clean() const { return started_clean_; }
  // Whether the start found this log. Otherwise it was created since.
  [[nodiscard]] bool was_found(const Log& log) const { return log.number().value() < found_end_; }

  // --- Turns of the loop
  void tick(Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  // Begins rounds over everything that is dirty, unless they run already.
  void sync();
  // Begins the rounds that are due. To be called after a turn's appends.
  void sync_due();
  // Returns the duration of the last `metadata` or `persisted` sync round, once.
  std::optional<Duration> take_round_time() { return rounds_.take_round_time(); }
  [[nodiscard]] bool syncing() const { return rounds_.running(); }
  [[nodiscard]] int64_t turn_work() const { return turn_work_; }  // since the last tick, as in turn_budget.h
  [[nodiscard]] size_t waiting_load_count() const { return loads_.waiting_count(); }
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
  [[nodiscard]] bool may_pin(const Log& log) const override;
  [[nodiscard]] bool admit_load(const Log& log, JobPriority priority) override;
  void on_dirty(Log& log) override { rounds_.on_dirty(log, now_); }
  void on_flush_due(Log& log) override { rounds_.on_flush_due(log); }
  void on_new_segment(Log& log) override { rounds_.on_new_segment(log, now_); }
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
  IoResult<> read_offsets(std::string_view file, Offset CheckpointedLogState::* field, Origins& origins);
  IoResult<> add_dormant(Origins& origins);
  IoResult<> remove_clean_shutdown_file();
  // The position of a walk over all logs. It is empty if no walk is under way.
  using Walk = std::optional<TopicPartition>;
  // Visits this turn's share of the logs, or fewer if `visit(log)` returns false.
  template <class Visit>
  void continue_walk(Walk& walk, Visit&& visit);

  void add(std::unique_ptr<Log> log);
  void hold(LogNumber log);
  void release(LogNumber log);
  void delete_due_segments();
  void start_deletion();
  [[nodiscard]] bool can_start_seals() const;
  void start_seals();
  void start_checkpoint(bool clean);
  void continue_checkpoint();
  void checkpoints_done(bool succeeded);
  [[nodiscard]] bool is_checkpointing() const { return checkpoint_walk_.has_value() || checkpoint_job_.has_value(); }
  [[nodiscard]] bool is_in_checkpoint(const TopicPartition& partition, const TopicId& topic_id) const;
  void advance_shutdown();
  LogNumber next_number() { return LogNumber(next_number_++); }
  LogResult<> detach(const TopicPartition& partition, const std::string& directory);

  Jobs& jobs_;
  Entropy& entropy_;
  Options options_;
  std::unique_ptr<DirectoryLock> lock_;
  std::map<TopicPartition, std::unique_ptr<Log>> logs_;
  CounterMap<LogNumber, Log*> by_number_;
  uint64_t next_number_;
  uint64_t found_end_ = 0;  // the first number of a log that the start did not find
  const size_t logs_per_turn_;
  int64_t turn_work_ = 0;

  // Jobs know a log's files by their paths. So the name of a log that was removed is not used again while they run.
  struct LogJob {
    LogNumber log;
    std::string_view name;
    JobPriority priority;
  };
  struct Holders {
    size_t job_count = 0;
    std::optional<TopicPartition> removed;
  };
  CounterMap<JobId, LogJob> log_jobs_;
  CounterMap<LogNumber, Holders> holders_;
  std::set<TopicPartition> names_in_use_;

  SyncRounds rounds_;
  LoadQueue loads_;
  std::optional<JobId> start_sync_job_;
  Walk expiry_walk_;

  Walk seal_walk_;
  std::set<LogNumber> to_seal_;  // these come before the walk
  std::set<JobId> seal_all_jobs_;
  size_t seal_job_count_ = 0;         // that run
  std::vector<LogNumber> deletions_;  // logs with files to unlink
  Instant next_unlink_ = Instant::never();

  std::set<std::string> strays_;  // folders
  std::vector<std::string> loss_reports_;
  std::deque<std::string> to_delete_;  // partition directories
  std::optional<JobId> deletion_job_;

  Walk checkpoint_walk_;
  DirectoryCheckpoint checkpoint_;  // what that walk has collected
  std::optional<JobId> checkpoint_job_;
  bool checkpoint_again_ = false;
  std::vector<std::pair<LogNumber, Offset>> checkpointing_;  // the recovery points that are being lowered
  // The checkpoints on the disk may still list a removed log. That ends when a checkpoint that began after the removal
  // is written.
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
  bool has_failed_ = false;
  enum class ShutdownPhase : uint8_t { none, waiting, syncing, sealing, checkpointing, stopped };
  ShutdownPhase shutdown_phase_ = ShutdownPhase::none;
};

}  // namespace ottla
