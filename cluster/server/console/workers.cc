#include "cluster/server/console/workers.h"

#include <chrono>
#include <system_error>

#include "cluster/clients/admin/error.h"

namespace ottla::console {

Workers::~Workers() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  posted_.notify_all();
  for (Worker& worker : threads_) worker.thread.join();
}

void Workers::post(const std::string& owner, std::function<void()> job) {
  const std::lock_guard lock(mutex_);
  threads_.remove_if([](Worker& worker) {
    if (worker.has_ended) worker.thread.join();
    return worker.has_ended;
  });
  if (idle_count_ <= waiting_count_ && threads_.size() < threads_max_) {
    Worker& added = threads_.emplace_back();
    try {
      added.thread = Thread([this, &added] { work(added); });
    } catch (const std::system_error& error) {
      threads_.pop_back();
      if (threads_.empty())
        throw admin::Error(ErrorCode::out_of_resources, std::string("cannot start a thread: ") + error.what());
    }
  }
  jobs_.push(owner, {owner, std::move(job)});
  ++waiting_count_;
  posted_.notify_one();
}

void Workers::release(std::shared_ptr<void> object) {
  if (object.use_count() != 1) return;
  try {
    post("release", [object = std::move(object)] {});
  } catch (const admin::Error&) {  // NOLINT(bugprone-empty-catch): without a thread, this one has destroyed it
  }
}

void Workers::work(Worker& self) {
  constexpr std::chrono::seconds kIdleMax{10};
  name_this_thread("ottla-console");
  run_this_thread_as_batch();  // it must not preempt a broker in its turn
  std::unique_lock lock(mutex_);
  const auto may_run = [this](std::string_view, const Job& job) {
    const auto running = running_.find(job.owner);
    return running == running_.end() || running->second < owner_max_;
  };
  while (true) {
    std::optional<Job> job;
    ++idle_count_;
    posted_.wait_for(lock, kIdleMax, [&] { return (job = jobs_.pop_if(may_run)).has_value() || is_stopping_; });
    --idle_count_;
    if (!job) break;  // the jobs that still wait are taken by the threads that run their owners' jobs
    --waiting_count_;
    ++running_[job->owner];
    if (waiting_count_ > 0) posted_.notify_one();  // the owner of this thread's last job may run another
    lock.unlock();
    job->run();
    job->run = nullptr;
    lock.lock();
    if (--running_[job->owner] == 0) running_.erase(job->owner);
  }
  self.has_ended = true;
}

}  // namespace ottla::console
