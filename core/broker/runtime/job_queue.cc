#include "core/broker/runtime/job_queue.h"

#include <algorithm>

#include "core/foundation/model/limits/jobs.h"

namespace ottla {
namespace {

bool waits_for_other_reads(const Job& job) { return job.is_throttled() && job.priority() != JobPriority::metadata; }

}  // namespace

JobId JobQueue::count_new(const Job& job) {
  ++counts_[static_cast<size_t>(job.priority())];
  return JobId(next_id_++);
}

JobId JobQueue::start(std::unique_ptr<Job> job) {
  const JobId id = count_new(*job);
  if (waits_for_other_reads(*job)) {
    throttled_.emplace_back(id, std::move(job));
  } else {
    started_.emplace_back(id, std::move(job));
  }
  return id;
}

JobQueue::Handle JobQueue::start_for(std::string user, std::unique_ptr<Job> job) {
  const JobId id = count_new(*job);
  turns_.push(user, id);
  waiting_.emplace(id, Waiting{std::move(user), std::move(job)});
  return {*this, id};
}

JobQueue::Handle JobQueue::assign_to(std::string user, JobId id) {
  OTTLA_ASSERT(!throttled_.empty() && throttled_.back().first == id, id);
  turns_.push("reads of " + user, id);
  waiting_.emplace(id, Waiting{std::move(user), std::move(throttled_.back().second)});
  throttled_.pop_back();
  return {*this, id};
}

void JobQueue::cancel(JobId id) {
  if (const auto waiting = waiting_.extract(id)) {
    std::unique_ptr<Job>& job = waiting.mapped().job;
    job->cancel();
    if (waits_for_other_reads(*job)) {
      throttled_.emplace_back(id, std::move(job));
    } else {
      --counts_[static_cast<size_t>(job->priority())];
    }
  }
  if (const auto running = std::ranges::find(running_, id, &Running::id); running != running_.end())
    running->job->cancel();
}

void JobQueue::take(std::vector<std::pair<JobId, std::unique_ptr<Job>>>& out) {
  for (auto& job : started_) out.push_back(std::move(job));
  started_.clear();
  for (; !throttled_.empty() && throttled_running_ < throttled_max_; ++throttled_running_) {
    out.push_back(std::move(throttled_.front()));
    throttled_.pop_front();
  }
  while (!turns_.empty() && running_.size() < limits::kUserJobsMax) {
    const std::optional<JobId> id = turns_.pop_if([&](const std::string&, JobId next) {
      const auto waiting = waiting_.find(next);
      if (waiting == waiting_.end()) return true;
      // A read may block on a slow disk. So reads must leave a slot free for jobs that check batches, both on the node
      // and for each user.
      const bool is_read = waiting->second.job->is_throttled();
      size_t of_user = 0;
      size_t read_count = 0;
      for (const Running& running : running_) {
        const bool is_own = running.user == waiting->second.user;
        of_user += is_own ? 1 : 0;
        if (is_read && running.job->is_throttled() && (is_own || ++read_count == limits::kUserJobsMax - 1))
          return false;
      }
      return of_user < limits::kJobsOfOneUserMax;
    });
    if (!id.has_value()) return;
    const auto waiting = waiting_.extract(*id);
    if (waiting.empty()) continue;
    running_.push_back({*id, std::move(waiting.mapped().user), waiting.mapped().job.get()});
    out.emplace_back(*id, std::move(waiting.mapped().job));
  }
}

void JobQueue::ended(const Job& job) {
  --counts_[static_cast<size_t>(job.priority())];
  const bool is_of_user = std::erase_if(running_, [&](const Running& running) { return running.job == &job; }) > 0;
  if (!is_of_user && waits_for_other_reads(job)) --throttled_running_;
}

}  // namespace ottla
