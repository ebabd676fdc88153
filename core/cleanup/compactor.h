// Compacts the logs of one data directory, one at a time. It picks the log that needs it most, runs a pass over it as
// jobs, and hands each group of compacted segments to the log.
//
// Kafka's cleaner-offset-checkpoint says how far each log is compacted. It must never be too high. Later passes do not
// put the keys of a compacted part into their map. If two records with one key were left there, the tombstone would be
// removed first, and the deleted value would reappear. Three rules prevent that:
//
//   The checkpoint is written after the names of the compacted files are durable.
//   A log that was truncated or rewritten, which changes its generation, counts as not compacted at all.
//   So do all logs after an unclean shutdown, because a crash may bring originals back. That only costs a pass.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "core/base/entropy.h"
#include "core/cleanup/compaction_pass.h"
#include "core/cleanup/io_throttler.h"
#include "core/io/job.h"
#include "core/log/files/checkpoints.h"
#include "core/log/log_directory.h"

namespace ottla {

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

  // Reads the checkpoint, which blocks, as is allowed at startup. If it is missing or damaged, no log counts as
  // compacted.
  Compactor(LogDirectory& directory, Jobs& jobs, Entropy& entropy, Options options);

  // Begins a pass if none is running and one of the logs needs it. `at` is the clock for retries, `wall` the one for
  // lags and delete horizons.
  void tick(std::span<const Candidate> candidates, Timestamp wall, Instant at);
  // Compacts the records of a ready log that a test has aged, whatever its dirty ratio. One more pass in each round
  // (time_advances.h) drops the tombstones that are due. Call it until it returns true.
  bool catch_up(Log& log, Offset high_watermark, Offset read_from, Timestamp wall, Instant at);
  // Continues a paused pass when its pause is over. `bytes_per_second`: log.cleaner.io.max.bytes.per.second.
  void resume(double bytes_per_second, Instant at);
  [[nodiscard]] Instant next_deadline() const;
  // False when the job was not the compactor's.
  bool completed(JobId id, Job& job, Instant at);

  // Writes how far the logs are compacted now.
  void checkpoint();
  // Ends the pass, and calls checkpoint(). Call it before the directory stops, and wait while saving(): a log may have
  // been truncated since the last tick, and then the old checkpoint is too high.
  void stop();
  [[nodiscard]] bool saving() const { return save_job_.has_value(); }

  // Whether a ready log needs a pass now.
  [[nodiscard]] bool needs_pass(const Log& log, Offset high_watermark, Timestamp wall);
  // Whether the log, dormant or not, has nothing to compact before somebody writes to it. False where that is not
  // known.
  [[nodiscard]] bool is_compacted(const Log& log) const;
  [[nodiscard]] bool compacting() const { return job_.has_value() || paused_ != nullptr; }
  [[nodiscard]] bool is_compacting(const Log& log) const {
    return (compacting() && log_ == log.number()) || log.is_replacing();
  }
  [[nodiscard]] uint64_t passes_count() const { return passes_count_; }
  // The log is compacted below this offset; 0 when nothing is known.
  [[nodiscard]] Offset compacted_end(const TopicPartition& partition) const;

 private:
  struct State {
    Offset compacted_end;
    std::optional<LogNumber> log;  // the log that `generation` belongs to
    uint64_t generation = 0;
    Instant not_before;
    bool may_have_tombstones = true;  // below compacted_end
    uint64_t tombstones_round = 0;    // in which catch_up() has last dropped them
  };

  void read_checkpoint();
  // The log's state, reset if the log was truncated or recreated since.
  State& state_of(const Log& log);
  bool start_pass(Log& log, const CompactionRange& range, Offset read_from, Timestamp wall, Instant at);
  void continue_pass(std::unique_ptr<CompactionPass> pass, Instant at);
  // Takes the result of a job. True if the pass continues.
  bool handle_result(Log& log, CompactionJob& done, Instant at);
  void pass_ended(CompactionPass::Progress progress, CompactionPass& pass, Instant at);

  LogDirectory& directory_;
  Jobs& jobs_;
  Entropy& entropy_;
  Options options_;
  std::map<TopicPartition, State> states_;
  std::optional<JobId> job_;
  IoThrottler throttler_;
  Instant job_started_at_;
  std::unique_ptr<CompactionPass> paused_;
  Instant resume_at_;
  TopicPartition partition_;  // the log of the running pass
  LogNumber log_{0};
  uint64_t generation_ = 0;
  uint64_t tombstones_round_ = 0;  // for the state of its log, if the running pass finishes
  std::optional<JobId> save_job_;
  bool save_again_ = false;
  bool is_stopping_ = false;
  uint64_t passes_count_ = 0;
};

}  // namespace ottla
