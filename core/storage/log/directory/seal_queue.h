// Decides when the logs of a data directory are sealed, which writes their indexes and checksums (seal_job.h). A log is
// sealed during a walk over all logs, when its released files are due for deletion, or when it asks for a seal. Only a
// few seals run at a time.
#pragma once

#include <set>

#include "core/storage/log/directory/log_table.h"

namespace ottla {

class SealQueue {
 public:
  struct Options {
    size_t logs_per_turn = 0;
    int64_t turn_work_max = 0;
    size_t sync_all_above = 0;
  };
  SealQueue(LogHost& host, LogTable& logs, Jobs& jobs, const Options& options)
      : host_(host), logs_(logs), jobs_(jobs), options_(options) {}

  void on_deletion_scheduled(const Log& log, Instant due);
  void on_seal_due(const Log& log) { due_.insert(log.number()); }
  void begin_walk() { walk_.begin(); }
  void cancel();
  // Starts the seal jobs that are due, which write indexes and checksums. Returns the work done, in the units of
  // turn_budget.h.
  int64_t start(Instant now);
  // The data directory starts the SealJobs of single logs itself. It reports them here, so that they count towards the
  // limit on running jobs.
  void job_started() { ++job_count_; }
  void job_ended() { --job_count_; }
  // Returns false unless the job is one of this queue's jobs that seal many logs at once.
  bool completed(JobId id, Job& job);

  [[nodiscard]] bool is_walking() const { return walk_.is_running(); }
  [[nodiscard]] bool is_running() const { return job_count_ > 0; }
  [[nodiscard]] Instant next_deadline(Instant now) const;

 private:
  [[nodiscard]] bool can_start() const;
  void find_due_deletions(Instant now);

  LogHost& host_;
  LogTable& logs_;
  Jobs& jobs_;
  const Options options_;
  LogWalk walk_;
  // These logs need a SealJob now, and go ahead of the periodic walk over all logs.
  std::set<LogNumber> due_;
  // These logs have segment files that retention has released and that must be unlinked.
  std::set<LogNumber> deletions_;
  Instant next_unlink_ = Instant::never();
  std::set<JobId> shared_jobs_;
  size_t job_count_ = 0;
};

}  // namespace ottla
