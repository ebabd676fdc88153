// Background work on logs: retention, compaction, and checkpoints of log start offsets.
//
// Retention walks over all logs every log.retention.check.interval.ms, a few at a time. It loads a dormant log if that
// may have something to delete or to compact, as far as is known without loading it. Compaction looks for the log
// that needs it most every log.cleaner.backoff.ms, and runs one pass at a time in each directory. Among thousands of
// logs it chooses from one part after the other.
//
// A log start that rose is in the checkpoints about a second later. After a crash before that, the next start either
// finds the removed segments again or knows that they are gone (retention.h).
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "core/base/entropy.h"
#include "core/base/time.h"
#include "core/cleanup/compactor.h"
#include "core/model/settings_values.h"
#include "core/replica/replica.h"

namespace ottla {

class LogMaintenance {
 public:
  // Finds the replica of a log, or makes it. Null: the log belongs to no partition of this broker.
  class ReplicaLookup {
   public:
    virtual ~ReplicaLookup() = default;
    virtual Replica* replica_of(Log& log) = 0;
  };
  using Replicas = std::vector<std::unique_ptr<Replica>>;

  LogMaintenance(const SettingValues& node, std::vector<LogDirectory*> directories, Jobs& jobs, Entropy& entropy,
                 size_t map_size_max)
      : node_(node),
        directories_(std::move(directories)),
        jobs_(jobs),
        entropy_(entropy),
        map_size_max_(map_size_max) {}
  ~LogMaintenance();

  // Nothing happens before this: the caller must know first which partitions are its own.
  void begin(Instant now);

  // Without `is_clock_trusted` no compaction begins, because it would date the removal of tombstones by that clock.
  void tick(ReplicaLookup& lookup, const Replicas& replicas, Instant now, Timestamp wall, bool is_clock_trusted);
  // A disk is full, so the next round of retention begins soon.
  void hurry(Instant now) {
    if (!compactors_.empty()) next_retention_ = std::min(next_retention_, now + Duration::from_s(5));
  }
  // Does the next step of what is due for a replica whose records a test has aged. Returns what that waits for, such as
  // "the compaction", or nothing when all is done.
  std::string_view catch_up(Replica& replica, Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  // Whether this ready log will be worked on soon, so that it should stay in memory.
  [[nodiscard]] bool needs(const Log& log, Offset high_watermark, Timestamp wall);
  bool completed(JobId id, Job& result, Instant now);
  // Saves the cleaner checkpoints. A pass that still runs is given up.
  void stop();
  [[nodiscard]] bool stopped() const;

 private:
  static constexpr Duration kStep = Duration::from_ms(100);  // between two steps of a round
  static constexpr size_t kLogsPerStepMax = 256;             // logs in a step
  static constexpr size_t kCandidatesPerStepMax = 2048;
  static constexpr size_t kLoadingMax = 4;  // logs that a round has loaded at the same time

  struct ScanPosition {
    size_t directory = 0;
    TopicPartition after{};  // the last one looked at
  };

  [[nodiscard]] bool can_skip(const Log& log, Timestamp wall) const;
  // Before the first round, unless rounds come more often.
  [[nodiscard]] Duration initial_delay() const;
  [[nodiscard]] Duration retention_interval() const;
  [[nodiscard]] Duration compaction_interval() const;
  void scan_logs(ReplicaLookup& lookup, Instant now, Timestamp wall);
  // Returns false if it failed.
  bool enforce_retention(Replica& replica, Instant now, Timestamp wall);
  // Returns false if there are more replicas to look at.
  bool compact(const Replicas& replicas, Instant now, Timestamp wall);

  const SettingValues& node_;
  std::vector<LogDirectory*> directories_;
  Jobs& jobs_;
  Entropy& entropy_;
  size_t map_size_max_;                                 // of all compactors
  std::vector<std::unique_ptr<Compactor>> compactors_;  // one for each directory; none before begin()
  std::optional<ScanPosition> scan_;                    // how far the round of retention has come, if one runs
  std::vector<TopicPartition> loading_;                 // the logs that the round waits for
  Instant next_retention_ = Instant::never();
  Instant next_compaction_ = Instant::never();
  size_t next_candidate_ = 0;  // among the replicas
  bool stopping_ = false;
};

}  // namespace ottla
