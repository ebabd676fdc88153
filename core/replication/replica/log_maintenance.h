// Background work on logs: retention, compaction, and unloading idle logs.
//
// Retention walks over all logs every log.retention.check.interval.ms, a few at a time. It loads a dormant log if that
// may have something to delete or to compact, as far as is known without loading it.
//
// A search finds the logs that need compaction. Each directory then compacts one after the other, the dirtiest first.
// The next search follows when they are done, or after log.cleaner.backoff.ms. So the cleaner pauses only when idle.
//
// Unused logs become dormant, so that a broker's memory grows only with the partitions in use. Unloading a log takes
// two scans: the first one begins to write what a shutdown would write.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "core/foundation/base/entropy.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/settings_values.h"
#include "core/replication/replica/image_applier.h"
#include "core/storage/cleanup/compactor.h"

namespace ottla {

class LogMaintenance {
 public:
  struct CompactionStats {
    CompactionBacklog backlog;
    uint64_t passes_count = 0;
    uint64_t failed_passes_count = 0;
  };

  // The arguments outlive this object. `map_size_max` limits the key maps of all compactors together.
  LogMaintenance(ReplicaTable& table, PartitionLogs& logs, ImageApplier& applier, const SettingValues& node,
                 Entropy& entropy, size_t map_size_max)
      : table_(table), logs_(logs), applier_(applier), node_(node), entropy_(entropy), map_size_max_(map_size_max) {}

  // Schedules the first rounds of retention and compaction. Call tick() only after the stray logs have been set aside.
  void begin(Instant now);

  // No compaction begins unless `is_clock_trusted`, because the clock decides when tombstones are removed.
  void tick(Instant now, Timestamp wall, bool is_clock_trusted);
  // Continues the scan for idle logs, if it is due.
  void unload_idle_logs(Instant now, Timestamp wall);
  // Begins the next round of retention soon, because a disk is full.
  void expedite_retention(Instant now) {
    if (!cleaners_.empty())
      next_retention_ = std::min(next_retention_, std::max(not_before_, now + Duration::from_s(5)));
  }
  // Runs the next cleanup step for a replica after a test has advanced the age of its records. Returns what the replica
  // still waits for, such as "the compaction", or an empty string when all is done.
  std::string_view catch_up(Replica& replica, Instant now, Timestamp wall);
  // No compaction of the log begins between hold_compaction() and release_compaction(), but a running one continues.
  // The calls may nest.
  void hold_compaction(LogNumber log) { held_.insert(log); }
  void release_compaction(LogNumber log, Instant now);
  [[nodiscard]] bool is_compacting(const Log& log) {
    return !cleaners_.empty() && compactor_of(log).is_compacting(log);
  }
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] CompactionStats compaction_stats() const;
  bool completed(JobId id, Job& result, Instant now);
  // Abandons the compaction passes that are running.
  void stop();

 private:
  // The pause between two steps of a walk over all logs.
  static constexpr Duration kStep = Duration::from_ms(100);
  // The maximum number of logs that retention visits in one step.
  static constexpr size_t kLogsPerStepMax = 256;
  // The maximum number of replicas and segments that a search visits in one step.
  static constexpr size_t kSearchedPerStepMax = 8192;
  // The maximum number of dormant logs that a round of retention loads at once.
  static constexpr size_t kLoadingMax = 4;

  struct DirtyLog {
    bool is_overdue = false;
    double ratio = 0;
    int64_t size = 0;
    LogNumber number;

    // The log that compares greater is compacted first. So the order of the fields is their priority.
    friend auto operator<=>(const DirtyLog&, const DirtyLog&) = default;
  };
  // Compacts the logs of one directory.
  struct Cleaner {
    Compactor compactor;
    // The logs that the last search found, sorted.
    std::vector<DirtyLog> queue{};
    // The logs that the running search has found so far.
    std::vector<DirtyLog> found{};
    // True if the cleaner has compacted a log since it last asked for a search.
    bool has_worked = false;

    [[nodiscard]] bool can_start() const { return !queue.empty() && compactor.is_idle(); }
    // Whether the cleaner has emptied its queue. Its passes may have left work, and producers may have added more
    // meanwhile.
    [[nodiscard]] bool needs_search() const { return queue.empty() && compactor.is_idle() && has_worked; }
  };

  [[nodiscard]] Log* find_log(const TopicPartition& partition) const;
  [[nodiscard]] bool has_loaded_a_log() const;
  // Returns log.initial.task.delay.ms, the delay before retention and compaction first run. If the operator has not set
  // it, begin() caps it at the interval between their rounds.
  [[nodiscard]] Duration initial_delay() const;
  [[nodiscard]] Duration retention_interval() const;
  [[nodiscard]] Duration compaction_interval() const;
  void scan_logs(Instant now, Timestamp wall);
  // Returns false if the segments could not be deleted.
  bool enforce_retention(Replica& replica, Instant now, Timestamp wall);
  // Continues the search for logs that need compaction.
  void search(Instant now, Timestamp wall);
  void start_pass(Cleaner& cleaner, Instant now, Timestamp wall);
  [[nodiscard]] Compactor& compactor_of(const Log& log);
  [[nodiscard]] bool is_idle(const Log& log, Instant now, Timestamp wall);

  ReplicaTable& table_;
  PartitionLogs& logs_;
  ImageApplier& applier_;
  const SettingValues& node_;
  Entropy& entropy_;
  size_t map_size_max_;
  // Each data directory has one cleaner, which begin() creates.
  std::deque<Cleaner> cleaners_;
  // How far the running round of retention has come in its walk over all logs.
  std::optional<PartitionLogs::Position> scan_;
  // The logs that the round of retention is loading, and waits for.
  std::vector<TopicPartition> loading_;
  std::multiset<LogNumber> held_;
  bool has_skipped_held_log_ = false;
  Instant not_before_;
  Instant next_retention_ = Instant::never();
  Instant next_search_ = Instant::never();
  // The number of replicas that the running search has visited.
  size_t searched_count_ = 0;
  PartitionLogs::Position idle_scan_;
  Instant next_idle_scan_ = Instant::never();
  bool stopping_ = false;
};

}  // namespace ottla
