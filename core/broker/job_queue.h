// Takes the jobs of all modules of a broker, gives them ids, and keeps them until the end of the turn.
//
// A fetch may start a read for each of thousands of partitions. Only a few such jobs (Job::is_throttled()) go to the
// host at a time. So they hold few files open, and other jobs of their priority do not wait behind all of them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "core/io/job.h"
#include "core/model/limits.h"

namespace ottla {

class JobQueue final : public Jobs {
 public:
  void set_throttled_max(size_t count) { throttled_max_ = count; }

  JobId start(std::unique_ptr<Job> job) override {
    const JobId id = count_new(*job);
    if (is_throttled(*job)) {
      throttled_.emplace_back(id, std::move(job));
    } else {
      started_.emplace_back(id, std::move(job));
    }
    return id;
  }

  // For a job that a client can make run for long. Only limits::kLongJobsMax of them take a thread at a time.
  JobId start_long(std::unique_ptr<Job> job) {
    const JobId id = count_new(*job);
    long_waiting_.emplace_back(id, std::move(job));
    return id;
  }

  // Appends the jobs that may run now to `out`.
  void take(std::vector<std::pair<JobId, std::unique_ptr<Job>>>& out) {
    for (auto& job : started_) out.push_back(std::move(job));
    started_.clear();
    for (; !throttled_.empty() && throttled_running_ < throttled_max_; ++throttled_running_) {
      out.push_back(std::move(throttled_.front()));
      throttled_.pop_front();
    }
    for (; !long_waiting_.empty() && long_running_.size() < limits::kLongJobsMax; long_waiting_.pop_front()) {
      long_running_.push_back(long_waiting_.front().second.get());
      out.push_back(std::move(long_waiting_.front()));
    }
  }

  void ended(const Job& job) {
    --counts_[static_cast<size_t>(job.priority())];
    if (is_throttled(job)) --throttled_running_;
    std::erase(long_running_, &job);
  }

  // The jobs that have not ended, whether they wait or run.
  [[nodiscard]] int64_t count(JobPriority priority) const { return counts_[static_cast<size_t>(priority)]; }

 private:
  JobId count_new(const Job& job) {
    ++counts_[static_cast<size_t>(job.priority())];
    return JobId(next_id_++);
  }
  static bool is_throttled(const Job& job) { return job.is_throttled() && job.priority() != JobPriority::metadata; }

  std::vector<std::pair<JobId, std::unique_ptr<Job>>> started_;
  std::deque<std::pair<JobId, std::unique_ptr<Job>>> throttled_;
  std::deque<std::pair<JobId, std::unique_ptr<Job>>> long_waiting_;
  std::vector<const Job*> long_running_;
  size_t throttled_running_ = 0;
  size_t throttled_max_ = 16;
  uint64_t next_id_ = 1;
  std::array<int64_t, kJobPriorityCount> counts_{};
};

}  // namespace ottla
