#include "cluster/transport/net/job_threads.h"

#include <system_error>

#include "core/foundation/base/assert.h"

namespace ottla {
// The delegated constructor completes the object first. So when a thread cannot be created, the destructor ends the
// others.
JobThreads::JobThreads(size_t count_min, size_t count_max, std::chrono::milliseconds idle_max)
    : JobThreads(WithoutThreads(), count_max, idle_max) {
  OTTLA_ASSERT(count_min > 0 && count_min <= count_max, count_min, count_max);
  const std::lock_guard lock(mutex_);
  for (size_t i = 0; i < count_min; ++i) add_thread(/*is_extra=*/false);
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

size_t JobThreads::count() {
  const std::lock_guard lock(mutex_);
  return threads_.size();
}

void JobThreads::add_thread(bool is_extra) {
  std::list<Thread> added(1);
  added.front() = Thread([this, is_extra, self = added.begin()] {
    if (is_extra) name_this_thread("ottla-job");
    Thread previous;  // It is joined after the lock is released.
    std::unique_lock lock(mutex_);
    work(lock, is_extra);
    if (stopping_) return;
    previous = std::exchange(ended_, std::move(*self));
    threads_.erase(self);
  });
  threads_.splice(threads_.end(), added);
}

// Each thread that takes a job calls this too, so a burst of jobs gets its threads one after another.
void JobThreads::grow_if_all_are_busy() {
  if (busy_count_ < threads_.size() || threads_.size() == count_max_) return;
  try {
    add_thread(/*is_extra=*/true);
  } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch): the job waits for one of the other threads
  }
}

void JobThreads::work(std::unique_lock<std::mutex>& lock, bool is_extra) {
  const auto has_work = [this] { return stopping_ || scheduler_.can_take(); };
  while (true) {
    is_extra ? void(added_.wait_for(lock, idle_max_, has_work)) : added_.wait(lock, has_work);
    auto taken = scheduler_.take();
    if (!taken.has_value()) return;
    ++busy_count_;
    // The end of one step may have made room for two.
    if (scheduler_.can_take()) {
      grow_if_all_are_busy();
      added_.notify_one();
    }
    Entry& entry = taken->entry;
    Submitter& submitter = *entry.submitter;
    submitter.stepping_.push_back(entry.job.get());
    lock.unlock();
    const Job::Step step = entry.job->is_cancelled() ? Job::Step::done : entry.job->step();
    lock.lock();
    --busy_count_;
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
    threads_.grow_if_all_are_busy();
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
