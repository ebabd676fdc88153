// The load that a log waits for: its first one, or one after a partial or full truncation, from when it is planned
// until its LoadJob has succeeded.
//
// A truncation must wait while the checkpointed recovery point is above the end that it will leave. Otherwise a crash
// soon after it would find new batches torn below the recovery point, and mistake that for damage; or it would find old
// batches there, and trust them. So this class also knows what the checkpoints on the disk may say, and holds the
// recovery point down (bounded()) from the plan on.
//
//   plan()        the log is loading. The job may begin when waits_for_checkpoints() is false
//   begun(job)    the job has the files
//   ended(job)    the job has ended. After a failure the plan stays: the next load() tries the same again
//   done()        the log has what the job found, and nothing is pending
//   abandon()     the log was quarantined or went offline, at any point of this
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "core/base/assert.h"
#include "core/io/job.h"
#include "core/model/ids.h"

namespace ottla {

// The task of the next load. An empty plan loads what is there.
struct PlannedLoad {
  std::optional<Offset> truncate_to = std::nullopt;
  std::optional<Offset> restart_at = std::nullopt;
  // A sync failed. The log is truncated to its synced end and continues in a new file, into which memory's copy of the
  // lost batches is written again: all of them, or those below `rewrite_end` if a truncation was requested as well.
  bool rewrite = false;
  std::optional<Offset> rewrite_end = std::nullopt;
  // The truncation that follows, if the log was dormant and has to be loaded first.
  std::optional<Offset> then_truncate_to = std::nullopt;
};

class PendingLoad {
 public:
  // `checkpointed`: the recovery point that the checkpoints on the disk may give; the largest offset where that is
  // unknown.
  explicit PendingLoad(Offset checkpointed) : checkpointed_(checkpointed) {}

  // `recovery_point_max` is the highest recovery point that is still valid after the truncation. It is empty if nothing
  // is truncated.
  void plan(const PlannedLoad& plan, std::optional<Offset> recovery_point_max) {
    OTTLA_ASSERT(!job_.has_value());
    plan_ = plan;
    planned_ = true;
    recovery_point_max_ = recovery_point_max;
  }
  [[nodiscard]] const PlannedLoad& plan() const { return plan_; }
  // Whether a load is planned and its job has not begun.
  [[nodiscard]] bool is_planned() const { return planned_; }
  [[nodiscard]] bool is_running() const { return job_.has_value(); }

  // --- The wait for the host to admit the job (LogHost::admit_load())
  [[nodiscard]] JobPriority priority() const { return priority_; }
  void set_priority(JobPriority priority) { priority_ = priority; }
  [[nodiscard]] bool is_queued() const { return queued_; }
  void set_queued(bool queued) { queued_ = queued; }
  // No LoadJob of this log has begun yet.
  [[nodiscard]] bool is_first() const { return first_; }

  void begun(JobId job) {
    first_ = false;
    planned_ = false;
    job_ = job;
  }
  // False when the job is not this load's.
  bool ended(JobId job) {
    if (job_ != job) return false;
    job_.reset();
    return true;
  }
  void done() {
    plan_ = {};
    recovery_point_max_.reset();
    priority_ = JobPriority::request;
  }
  // The recovery point stays low, because a job that runs may have truncated the files already.
  void abandon() {
    plan_ = {};
    planned_ = false;
  }

  // --- Checkpoints

  // Sets the highest recovery point that the checkpoints on the disk may have. See Log::checkpointed().
  void checkpointed(Offset recovery_point) { checkpointed_ = recovery_point; }
  [[nodiscard]] Offset checkpointed() const { return checkpointed_; }
  [[nodiscard]] bool waits_for_checkpoints() const {
    return recovery_point_max_.has_value() && checkpointed_ > *recovery_point_max_;
  }
  [[nodiscard]] std::optional<Offset> recovery_point_max() const { return recovery_point_max_; }
  // Lowers a recovery point for a checkpoint that is written now, if a truncation is pending.
  [[nodiscard]] Offset bounded(Offset recovery_point) const {
    return std::min(recovery_point, recovery_point_max_.value_or(recovery_point));
  }

 private:
  PlannedLoad plan_;
  bool planned_ = false;
  bool queued_ = false;
  bool first_ = true;
  JobPriority priority_ = JobPriority::request;
  std::optional<JobId> job_;
  std::optional<Offset> recovery_point_max_;
  Offset checkpointed_;
};

}  // namespace ottla
