// Decides which job takes the next free thread. The node's threads and the simulator's both use it.
//
// A job is scheduled one step at a time, and the highest priority goes first. That alone would not do, because a step
// may wait for the disk for seconds. So threads are also reserved: requests and background work together leave one
// thread to syncs, and with four threads or more another one stays free for the metadata log.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <deque>
#include <optional>
#include <utility>

#include "core/foundation/io/job.h"

namespace ottla {

template <class Entry>
class JobScheduler {
 public:
  struct Taken {
    JobPriority priority;
    Entry entry;
  };

  explicit JobScheduler(size_t thread_count) : thread_count_(thread_count) { OTTLA_ASSERT(thread_count > 0); }

  void push(JobPriority priority, Entry entry) { of(priority).waiting.push_back(std::move(entry)); }

  // The job whose step may begin now, if there is one. It holds a thread until step_ended().
  [[nodiscard]] std::optional<Taken> take() {
    const std::optional<JobPriority> priority = next();
    if (!priority.has_value()) return std::nullopt;
    Class& chosen = of(*priority);
    Taken taken{*priority, std::move(chosen.waiting.front())};
    chosen.waiting.pop_front();
    ++chosen.running;
    return taken;
  }
  // The caller pushes the job again if it has more steps.
  void step_ended(JobPriority priority) { --of(priority).running; }

  [[nodiscard]] bool can_take() const { return next().has_value(); }
  [[nodiscard]] size_t waiting_count(JobPriority priority) const { return of(priority).waiting.size(); }
  [[nodiscard]] bool empty() const {
    return std::ranges::all_of(classes_, [](const Class& job_class) { return job_class.waiting.empty(); });
  }

  // Drops the waiting jobs for which `predicate(entry)` holds.
  template <class Predicate>
  void erase_if(Predicate predicate) {
    for (Class& job_class : classes_) std::erase_if(job_class.waiting, predicate);
  }

 private:
  struct Class {
    std::deque<Entry> waiting;
    size_t running = 0;
  };

  Class& of(JobPriority priority) { return classes_[static_cast<size_t>(priority)]; }
  [[nodiscard]] const Class& of(JobPriority priority) const { return classes_[static_cast<size_t>(priority)]; }

  [[nodiscard]] std::optional<JobPriority> next() const {
    using enum JobPriority;
    const size_t below_sync = of(request).running + of(background).running;
    const size_t below_metadata = of(sync).running + below_sync;
    if (of(metadata).running + below_metadata == thread_count_) return std::nullopt;
    if (!of(metadata).waiting.empty()) return metadata;

    const size_t below_metadata_max = thread_count_ >= 4 ? thread_count_ - 1 : thread_count_;
    if (below_metadata >= below_metadata_max) return std::nullopt;
    if (!of(sync).waiting.empty()) return sync;

    const size_t below_sync_max = std::max<size_t>(1, below_metadata_max - 1);
    if (below_sync >= below_sync_max) return std::nullopt;
    const bool background_may_run =
        !of(background).waiting.empty() && of(background).running < std::max<size_t>(1, below_sync_max / 2);
    // Requests that never pause must not stop the checkpoints and the deletions.
    if (background_may_run && of(background).running == 0 && of(request).running > 0) return background;
    if (!of(request).waiting.empty()) return request;
    return background_may_run ? std::optional(background) : std::nullopt;
  }

  size_t thread_count_;
  std::array<Class, kJobPriorityCount> classes_;
};

}  // namespace ottla
