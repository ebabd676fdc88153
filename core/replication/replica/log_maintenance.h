// Background work on logs: retention and compaction.
//
// Retention walks over all logs every log.retention.check.interval.ms, a few at a time. It loads a dormant log if that
// may have something to delete or to compact, as far as is known without loading it.
//
// A search finds the logs that need compaction. Each directory then compacts one after the other, the dirtiest first.
// The next search follows when they are done, or after log.cleaner.backoff.ms. So the cleaner rests only without work.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "core/foundation/base/entropy.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/settings_values.h"
#include "core/replication/replica/replica.h"
#include "core/storage/cleanup/compactor.h"

namespace ottla {

class LogMaintenance {
 public:
  // Finds the replica of a log, or makes it. Null: the log belongs to no partition of this broker.
  class ReplicaLookup {
   public:
    virtual ~ReplicaLookup() = default;
    virtual Replica* replica_of(Log& log) = 0;
    virtual Replica* find(LogNumber number) = 0;  // only if it is in use
  };
  using Replicas = std::vector<std::unique_ptr<Replica>>;
  struct CompactionStats {
    CompactionBacklog backlog;
    uint64_t passes_count = 0;
    uint64_t failed_passes_count = 0;
  };

  LogMaintenance(const SettingValues& node, std::vector<LogDirectory*> directories, Entropy& entropy,
                 size_t map_size_max)
      : node_(node), directories_(std::move(directories)), entropy_(entropy), map_size_max_(map_size_max) {}
  ~LogMaintenance();

  // Nothing happens before this: the caller must know first which partitions are its own.
  void begin(Instant now);

  // Without `is_clock_trusted` no compaction begins, because it would date the removal of tombstones by that clock.
  void tick(ReplicaLookup& lookup, const Replicas& replicas, Instant now, Timestamp wall, bool is_clock_trusted);
  // A disk is full, so the next round of retention begins soon.
  void hurry(Instant now) {
    if (!cleaners_.empty())
      next_retention_ = std::min(next_retention_, std::max(not_before_, now + Duration::from_s(5)));
  }
  // Does the next step of what is due for a replica whose records a test has aged. Returns what that waits for, such as
  // "the compaction", or nothing when all is done.
  std::string_view catch_up(Replica& replica, Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  // Whether this ready log will be worked on soon, so that it should stay in memory.
  [[nodiscard]] bool needs(const Log& log, Offset high_watermark, Timestamp wall, Instant now);
  [[nodiscard]] CompactionStats compaction_stats() const;
  bool completed(JobId id, Job& result, Instant now);
  // A pass that still runs is given up.
  void stop();

 private:
  static constexpr Duration kStep = Duration::from_ms(100);  // between two steps of a round
  static constexpr size_t kLogsPerStepMax = 256;             // logs in a step
  static constexpr size_t kSearchedPerStepMax = 8192;        // replicas and their segments
  static constexpr size_t kLoadingMax = 4;                   // logs that a round has loaded at the same time

  struct ScanPosition {
    size_t directory = 0;
    TopicPartition after{};  // the last one looked at
  };

  struct DirtyLog {
    bool is_overdue = false;
    double ratio = 0;
    int64_t size = 0;
    LogNumber number;

    friend auto operator<=>(const DirtyLog&, const DirtyLog&) = default;  // the greater one is compacted first
  };
  // Of one directory.
  struct Cleaner {
    Compactor compactor;
    std::vector<DirtyLog> queue{};  // from the last search, sorted
    std::vector<DirtyLog> found{};  // by the running one
    bool has_worked = false;        // since it last asked for a search

    [[nodiscard]] bool can_start() const { return !queue.empty() && compactor.is_idle(); }
    // Whether it has run out of work. Its passes may have left some, and producers may have added some meanwhile.
    [[nodiscard]] bool needs_search() const { return queue.empty() && compactor.is_idle() && has_worked; }
  };

  [[nodiscard]] Log* find_log(const TopicPartition& partition) const;
  [[nodiscard]] bool has_loaded_a_log() const;
  // Before the first round, unless rounds come more often.
  [[nodiscard]] Duration initial_delay() const;
  [[nodiscard]] Duration retention_interval() const;
  [[nodiscard]] Duration compaction_interval() const;
  void scan_logs(ReplicaLookup& lookup, Instant now, Timestamp wall);
  // Returns false if it failed.
  bool enforce_retention(Replica& replica, Instant now, Timestamp wall);
  // Makes a step of the search.
  void search(const Replicas& replicas, Instant now, Timestamp wall);
  void start_pass(ReplicaLookup& lookup, Cleaner& cleaner, Instant now, Timestamp wall);
  [[nodiscard]] Compactor& compactor_of(const Log& log);

  const SettingValues& node_;
  std::vector<LogDirectory*> directories_;
  Entropy& entropy_;
  size_t map_size_max_;                  // of all compactors
  std::deque<Cleaner> cleaners_;         // one for each directory; none before begin()
  std::optional<ScanPosition> scan_;     // how far the round of retention has come, if one runs
  std::vector<TopicPartition> loading_;  // the logs that the round waits for
  Instant not_before_;
  Instant next_retention_ = Instant::never();
  Instant next_search_ = Instant::never();
  size_t searched_count_ = 0;  // of the replicas, while a search runs
  bool stopping_ = false;
};

}  // namespace ottla
