// The threads beside the loop, where jobs run. Each owner of jobs has a Submitter, which starts them and collects the
// finished ones.
//
// JobScheduler decides which job takes a free thread. A job with many steps, such as a compaction, is scheduled again
// after each step.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "cluster/transport/net/thread.h"
#include "core/foundation/io/job.h"
#include "core/foundation/io/job_scheduler.h"

namespace ottla {

class JobThreads {
 public:
  class Submitter;

  // Throws std::system_error when the system has no more threads.
  explicit JobThreads(size_t count) : JobThreads(count, count) {}
  // The threads beyond `count_min` are made when jobs wait for them, and end when they have been idle for `idle_max`.
  JobThreads(size_t count_min, size_t count_max, std::chrono::milliseconds idle_max = std::chrono::seconds(30));
  ~JobThreads();  // call it when every submitter is destroyed
  JobThreads(const JobThreads&) = delete;
  JobThreads& operator=(const JobThreads&) = delete;

  [[nodiscard]] size_t count();

 private:
  struct Entry {
    Submitter* submitter;
    JobId id;
    std::unique_ptr<Job> job;
  };

  struct WithoutThreads {};
  JobThreads(WithoutThreads, size_t count_max, std::chrono::milliseconds idle_max)
      : count_max_(count_max), idle_max_(idle_max), scheduler_(count_max) {}
  void add_thread(bool is_extra);
  void grow_if_all_are_busy();
  void work(std::unique_lock<std::mutex>& lock, bool is_extra);

  const size_t count_max_;
  const std::chrono::milliseconds idle_max_;
  std::mutex mutex_;
  std::condition_variable added_;
  std::condition_variable stepped_;
  JobScheduler<Entry> scheduler_;
  bool stopping_ = false;
  std::list<Thread> threads_;
  size_t busy_count_ = 0;
  // A thread cannot join itself. So the next one that ends, or the destructor, joins this one.
  Thread ended_;
};

// Only the owner's thread may use a submitter.
class JobThreads::Submitter {
 public:
  using Finished = std::vector<std::pair<JobId, JobResult>>;

  // `notify` is called on one of the threads when the first job is ready for take_finished().
  Submitter(JobThreads& threads, std::function<void()> notify) : threads_(threads), notify_(std::move(notify)) {}
  // Drops the jobs that wait, cancels those that run, and waits for their steps. `notify` is not called any more.
  ~Submitter();
  Submitter(const Submitter&) = delete;
  Submitter& operator=(const Submitter&) = delete;

  void start(JobId id, std::unique_ptr<Job> job);
  [[nodiscard]] bool any_finished() const { return any_finished_.load(std::memory_order_acquire); }
  // Replaces the content of `into` with the finished jobs, in the order in which they finished.
  void take_finished(Finished& into);

 private:
  friend class JobThreads;
  JobThreads& threads_;
  std::function<void()> notify_;
  std::atomic<bool> any_finished_{false};
  // Guarded by the threads' mutex:
  Finished finished_;
  std::vector<Job*> stepping_;
  bool closed_ = false;
};

}  // namespace ottla
