// Compacts the logs of one data directory, one at a time. It runs a pass over a log as jobs, and hands each group of
// compacted segments to the log. Its owner chooses the logs.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "core/foundation/base/entropy.h"
#include "core/foundation/io/job.h"
#include "core/foundation/model/limits/cleanup.h"
#include "core/storage/cleanup/compaction_pass.h"
#include "core/storage/cleanup/io_throttler.h"
#include "core/storage/log/log_directory.h"

namespace ottla {

// Sums up the logs that need compaction, including those that are being compacted.
struct CompactionBacklog {
  size_t log_count = 0;
  int64_t dirty_size = 0;
  Instant oldest_since = Instant::never();
};

class Compactor {
 public:
  struct Options {
    // Limits the memory of the map from keys to offsets (log.cleaner.dedupe.buffer.size).
    size_t map_size_max = limits::kCleanerMapSizeMax;
    // After a failed compaction pass, a log waits this long for its next pass.
    Duration retry_after = Duration::from_s(15);
  };
  // A log that may need compaction, with its high watermark.
  struct Candidate {
    TopicPartition partition;
    Offset high_watermark;
    // Lagging followers are still replicating from this offset on.
    Offset read_from{INT64_MAX};
  };

  Compactor(LogDirectory& directory, Entropy& entropy, Options options)
      : directory_(directory), entropy_(entropy), options_(options) {}

  // Returns the uncompacted part of a ready log, if it is worth a compaction pass. The log then counts in the
  // compaction backlog until a pass has finished. `wall` is the time for compaction lags and delete horizons, and `at`
  // is the monotonic time for all waits.
  std::optional<CompactionRange> find_dirty(const Log& log, Offset high_watermark, Timestamp wall, Instant at);
  // Begins a pass over the log if it needs one. Returns false if the compactor is busy, or has to read an index of the
  // log first. The call must then be repeated when the compactor is idle.
  bool compact(const Candidate& candidate, Timestamp wall, Instant at);
  // Compacts a ready log after a test has advanced the cluster's clock (time_advances.h), whatever the log's dirty
  // ratio. After each round of advances, one more pass drops the expired tombstones. Call it until it returns true.
  bool catch_up(Log& log, Offset high_watermark, Offset read_from, Timestamp wall, Instant at);
  // Applies the setting log.cleaner.io.max.bytes.per.second.
  void set_rate_max(double bytes_per_second) { throttler_.set_limit(bytes_per_second); }
  // Continues a compaction pass that was paused, if its pause is over.
  void resume(Instant at);
  [[nodiscard]] Instant next_deadline() const;
  // Must be called for every finished job. Returns false if the job is not the compactor's.
  bool completed(JobId id, Job& job, Instant at);
  // Abandons the running pass. Call it before the data directory stops.
  void stop();

  [[nodiscard]] bool compacting() const { return job_.has_value() || paused_ != nullptr; }
  [[nodiscard]] bool is_idle() const { return !compacting() && !index_job_.has_value(); }
  [[nodiscard]] bool is_compacting(const Log& log) const {
    return (compacting() && log_ == log.number()) || log.compaction.is_replacing();
  }
  [[nodiscard]] uint64_t passes_count() const { return passes_count_; }
  [[nodiscard]] uint64_t failed_passes_count() const { return failed_passes_count_; }
  // Adds this compactor's logs to `backlog`.
  void count_backlog(CompactionBacklog& backlog) const;
  // Frees the compactor's state for logs that no longer exist.
  void forget_removed_logs();

 private:
  struct State {
    Instant dirty_since = Instant::never();
    int64_t dirty_size = 0;
    Instant not_before;
    // Before a pass, the aborted indexes are loaded one segment at a time. This offset lies in the segment loaded last.
    std::optional<Offset> read_index;
    // The flag is set if the part of the log that is already compacted may still have tombstones.
    bool may_have_tombstones = true;
    // catch_up() last dropped the log's tombstones after this round of a test's clock advances (time_advances.h).
    uint64_t tombstones_round = 0;
  };

  // Returns false if an aborted index has to be read before the pass can start.
  bool start_pass(Log& log, const CompactionRange& range, Offset read_from, Timestamp wall, Instant at);
  [[nodiscard]] CompactionInput make_input(const Log& log, const CompactionRange& range);
  [[nodiscard]] bool waits_for_replacements() const;
  // Takes the result of a job. Returns true if the pass continues.
  bool handle_result(Log& log, CompactionJob& done, Instant at);
  void pass_ended(Log& log, CompactionPass::Progress progress, CompactionPass& pass, Instant at);

  LogDirectory& directory_;
  Entropy& entropy_;
  Options options_;
  std::map<LogNumber, State> states_;
  std::optional<JobId> index_job_;
  std::optional<JobId> job_;
  IoThrottler throttler_;
  Instant job_started_at_;
  std::unique_ptr<CompactionPass> paused_;
  Instant resume_at_;
  // Identifies the log that the running pass compacts.
  LogNumber log_{0};
  uint64_t generation_ = 0;
  // The running pass drops the tombstones for this round of clock advances. Its log stores the number if it finishes.
  uint64_t tombstones_round_ = 0;
  bool is_stopping_ = false;
  uint64_t passes_count_ = 0;
  uint64_t failed_passes_count_ = 0;
};

// Returns true if the log, dormant or not, has nothing to compact until its next write. Returns false if that is not
// known.
bool is_compacted(const Log& log);

}  // namespace ottla
