// Lets a few LoadJobs of a data directory run at a time, because each one holds files open. The queue keeps the numbers
// of the logs that wait. Loads that a request waits for have a separate limit, so that a start with thousands of
// replicas does not delay them.
#pragma once

#include <array>
#include <cstddef>
#include <deque>

#include "core/foundation/io/job.h"
#include "core/storage/log/log.h"
#include "core/storage/log/log_host.h"

namespace ottla {

class LoadQueue {
 public:
  // `running_max` loads of each of the two priorities may run.
  LoadQueue(LogHost& host, size_t running_max) : host_(host), running_max_(running_max) {}

  // Returns whether a log may start its load now, and queues the log otherwise. If it returns true, the caller must
  // call begun().
  [[nodiscard]] bool admit(LogNumber log, JobPriority priority) {
    if (has_room(priority)) return true;
    of(priority).waiting.push_back(log);
    return false;
  }
  void begun(JobPriority priority) { ++of(priority).running; }
  void ended(JobPriority priority) {
    OTTLA_ASSERT(of(priority).running > 0);
    --of(priority).running;
  }

  // No background load begins while background loads are paused.
  void pause_background(bool paused) { background_paused_ = paused; }
  // Starts the loads for which there is room.
  void resume() {
    for (const JobPriority priority : {JobPriority::request, JobPriority::background}) {
      std::deque<LogNumber>& waiting = of(priority).waiting;
      while (!waiting.empty() && has_room(priority)) {
        Log* log = host_.find(waiting.front());
        waiting.pop_front();
        if (log != nullptr) log->loader.resume_load();
      }
    }
  }

  [[nodiscard]] size_t running_count() const { return classes_[0].running + classes_[1].running; }
  [[nodiscard]] size_t waiting_count() const { return classes_[0].waiting.size() + classes_[1].waiting.size(); }

 private:
  struct Class {
    std::deque<LogNumber> waiting;
    size_t running = 0;
  };

  Class& of(JobPriority priority) { return classes_[priority == JobPriority::background ? 1 : 0]; }
  [[nodiscard]] bool has_room(JobPriority priority) {
    return of(priority).running < running_max_ && !(priority == JobPriority::background && background_paused_);
  }

  LogHost& host_;
  const size_t running_max_;
  std::array<Class, 2> classes_;
  bool background_paused_ = false;
};

}  // namespace ottla
