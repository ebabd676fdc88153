// Compacts the logs of one data directory, one at a time. It runs a pass over a log as jobs, and hands each group of
// compacted segments to the log. Its owner chooses the logs.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "core/foundation/base/entropy.h"
#include "core/foundation/io/job.h"
#include "core/storage/cleanup/compaction_pass.h"
#include "core/storage/cleanup/io_throttler.h"
#include "core/storage/log/log_directory.h"

namespace ottla {

// The logs that need a pass, with those that have one now.
struct CompactionBacklog {
  size_t log_count = 0;
  int64_t dirty_size = 0;
  Instant oldest_since = Instant::never();
};

class Compactor {
 public:
  struct Options {
    size_t map_size_max = limits::kCleanerMapSizeMax;  // log.cleaner.dedupe.buffer.size
    Duration retry_after = Duration::from_s(15);       // pause for a log whose pass failed
  };
  // A log that may need compaction, with its high watermark.
  struct Candidate {
    TopicPartition partition;
    Offset high_watermark;
    Offset read_from{INT64_MAX};  // where lagging followers still replicate
  };

  Compactor(LogDirectory& directory, Entropy& entropy, Options options)
      : directory_(directory), entropy_(entropy), options_(options) {}

  // Returns the dirty part of a ready log, if that is worth a pass. The log counts in the backlog from then on, until a
  // pass has finished. `wall` is the clock for lags and delete horizons, and `at` the one for all waits.
  std::optional<CompactionRange> find_dirty(const Log& log, Offset high_watermark, Timestamp wall, Instant at);
  // Begins a pass over the log if it needs one, and if the compactor is idle. Returns false if the call has to be
  // repeated when the compactor is idle again, because it reads an index of the log first.
  bool compact(const Candidate& candidate, Timestamp wall, Instant at);
  // Compacts the records of a ready log that a test has aged, whatever its dirty ratio. One more pass in each round
  // (time_advances.h) drops the tombstones that are due. Call it until it returns true.
  bool catch_up(Log& log, Offset high_watermark, Offset read_from, Timestamp wall, Instant at);
  // log.cleaner.io.max.bytes.per.second
  void set_rate_max(double bytes_per_second) { throttler_.set_limit(bytes_per_second); }
  // Continues a paused pass when its pause is over.
  void resume(Instant at);
  [[nodiscard]] Instant next_deadline() const;
  // To be called for every job. False when the result is not the compactor's.
  bool completed(JobId id, Job& job, Instant at);
  // Gives up the pass. Call it before the directory stops.
  void stop();

  [[nodiscard]] bool compacting() const { return job_.has_value() || paused_ != nullptr; }
  [[nodiscard]] bool is_idle() const { return !compacting() && !index_job_.has_value(); }
  [[nodiscard]] bool is_compacting(const Log& log) const {
    return (compacting() && log_ == log.number()) || log.compaction.is_replacing();
  }
  [[nodiscard]] uint64_t passes_count() const { return passes_count_; }
  [[nodiscard]] uint64_t failed_passes_count() const { return failed_passes_count_; }
  // Adds to `backlog`.
  void count_backlog(CompactionBacklog& backlog) const;
  // Frees what it remembers of logs that are gone.
  void forget_removed_logs();

 private:
  struct State {
    Instant dirty_since = Instant::never();
    int64_t dirty_size = 0;
    Instant not_before;
    std::optional<Offset> read_index;  // the segment whose aborted index was read last, before a pass
    bool may_have_tombstones = true;   // below the compacted end
    uint64_t tombstones_round = 0;     // in which catch_up() has last dropped them
  };

  // Returns false if it reads an index first.
  bool start_pass(Log& log, const CompactionRange& range, Offset read_from, Timestamp wall, Instant at);
  [[nodiscard]] CompactionInput make_input(const Log& log, const CompactionRange& range);
  [[nodiscard]] bool waits_for_replacements() const;
  // Takes the result of a job. True if the pass continues.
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
  LogNumber log_{0};  // of the running pass
  uint64_t generation_ = 0;
  uint64_t tombstones_round_ = 0;  // for the state of its log, if the running pass finishes
  bool is_stopping_ = false;
  uint64_t passes_count_ = 0;
  uint64_t failed_passes_count_ = 0;
};

// Whether the log, dormant or not, has nothing to compact before somebody writes to it. False where that is not known.
bool is_compacted(const Log& log);

}  // namespace ottla
