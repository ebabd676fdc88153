// Takes the jobs of all modules of a broker, gives them ids, and keeps them until the end of the turn.
//
// A fetch may start a read for each of thousands of partitions. Only a few such jobs (Job::is_throttled()) are passed
// to the host at a time. So they keep few files open, and other jobs of the same priority do not wait behind all of
// them.
//
// A job whose amount of work depends on a client's request is started on behalf of that client's user. Users take
// turns, and no user can occupy all threads. Such a job limits its own work and memory, and is cancelled when its
// request is gone.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/base/fair_queue.h"
#include "core/foundation/io/job.h"

namespace ottla {

class JobQueue final : public Jobs {
 public:
  // Destroying a handle cancels its job, unless the job has ended. The queue must outlive the handle.
  class Handle {
   public:
    Handle() = default;
    Handle(JobQueue& queue, JobId id) : queue_(&queue), id_(id) {}
    Handle(Handle&& other) noexcept : queue_(std::exchange(other.queue_, nullptr)), id_(other.id_) {}
    Handle& operator=(Handle other) noexcept {
      std::swap(queue_, other.queue_);
      std::swap(id_, other.id_);
      return *this;
    }
    ~Handle() {
      if (queue_ != nullptr) queue_->cancel(id_);
    }
    [[nodiscard]] JobId id() const { return id_; }

   private:
    JobQueue* queue_ = nullptr;
    JobId id_{0};
  };

  void set_throttled_max(size_t count) { throttled_max_ = count; }

  JobId start(std::unique_ptr<Job> job) override;
  // `user` is a Principal::account_name(). The owner of a cancelled job gets no result.
  [[nodiscard]] Handle start_for(std::string user, std::unique_ptr<Job> job);
  // Assigns the most recently started throttled job to `user`. Such a job is returned to its owner even if it is
  // cancelled.
  [[nodiscard]] Handle assign_to(std::string user, JobId id);

  // Appends the jobs that may run now to `out`.
  void take(std::vector<std::pair<JobId, std::unique_ptr<Job>>>& out);
  void ended(const Job& job);
  // Call this when the host may have destroyed the running jobs, so that no handle touches them afterwards.
  void forget_running() { running_.clear(); }

  // Returns the number of waiting and running jobs of this priority.
  [[nodiscard]] int64_t count(JobPriority priority) const { return counts_[static_cast<size_t>(priority)]; }
  [[nodiscard]] size_t running_for_users() const { return running_.size(); }

 private:
  struct Waiting {
    std::string user;
    std::unique_ptr<Job> job;
  };
  struct Running {
    JobId id;
    std::string user;
    Job* job;
  };

  JobId count_new(const Job& job);
  void cancel(JobId id);

  std::vector<std::pair<JobId, std::unique_ptr<Job>>> started_;
  std::deque<std::pair<JobId, std::unique_ptr<Job>>> throttled_;
  // These jobs belong to users and have not started yet.
  std::map<JobId, Waiting> waiting_;
  // This queue decides which user's job starts next. It may still contain the ids of cancelled jobs.
  FairQueue<JobId> turns_;
  std::vector<Running> running_;
  size_t throttled_running_ = 0;
  size_t throttled_max_ = 16;
  uint64_t next_id_ = 1;
  std::array<int64_t, kJobPriorityCount> counts_{};
};

}  // namespace ottla
