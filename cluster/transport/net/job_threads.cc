#include "cluster/transport/net/job_threads.h"

#include "core/foundation/base/assert.h"

namespace ottla {
// The delegated constructor completes the object first. So when a thread cannot be created, the destructor ends the
// others.
JobThreads::JobThreads(size_t count) : JobThreads(WithoutThreads(), count) {
  for (size_t i = 0; i < count; ++i) threads_.emplace_back([this] { work(); });
}

JobThreads::~JobThreads() {
  {
    const std::lock_guard lock(mutex_);
    OTTLA_ASSERT(scheduler_.empty());
    stopping_ = true;
  }
  added_.notify_all();
  for (Thread& thread : threads_) thread.join();
}

void JobThreads::work() {
  std::unique_lock lock(mutex_);
  while (true) {
    added_.wait(lock, [&] { return stopping_ || scheduler_.can_take(); });
    auto taken = scheduler_.take();
    if (!taken.has_value()) return;
    // The end of one step may have made room for two.
    if (scheduler_.can_take()) added_.notify_one();
    Entry& entry = taken->entry;
    Submitter& submitter = *entry.submitter;
    submitter.stepping_.push_back(entry.job.get());
    lock.unlock();
    const Job::Step step = entry.job->is_cancelled() ? Job::Step::done : entry.job->step();
    lock.lock();
    std::erase(submitter.stepping_, entry.job.get());
    scheduler_.step_ended(taken->priority);
    if (submitter.closed_) {
      entry.job.reset();
    } else if (step == Job::Step::more) {
      scheduler_.push(taken->priority, std::move(entry));
    } else {
      submitter.finished_.emplace_back(entry.id, std::move(entry.job));
      if (!submitter.any_finished_.exchange(true, std::memory_order_release)) submitter.notify_();
    }
    if (submitter.closed_) stepped_.notify_all();
  }
}

JobThreads::Submitter::~Submitter() {
  std::unique_lock lock(threads_.mutex_);
  closed_ = true;
  threads_.scheduler_.erase_if([this](const Entry& entry) { return entry.submitter == this; });
  for (Job* job : stepping_) job->cancel();
  threads_.stepped_.wait(lock, [this] { return stepping_.empty(); });
}

void JobThreads::Submitter::start(JobId id, std::unique_ptr<Job> job) {
  {
    const std::lock_guard lock(threads_.mutex_);
    const JobPriority priority = job->priority();
    threads_.scheduler_.push(priority, {this, id, std::move(job)});
    if (!threads_.scheduler_.can_take()) return;
  }
  threads_.added_.notify_one();
}

void JobThreads::Submitter::take_finished(Finished& into) {
  into.clear();
  if (!any_finished()) return;
  const std::lock_guard lock(threads_.mutex_);
  any_finished_.store(false, std::memory_order_relaxed);
  into.swap(finished_);
}

}  // namespace ottla
