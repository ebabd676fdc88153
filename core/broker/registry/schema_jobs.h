// Parses and compares schemas off the event loop. Clients decide how much of that there is. So only a few jobs run at a
// time, which leaves the other threads to the disks.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>

#include "core/io/job.h"

namespace ottla {

class SchemaJobs {
 public:
  explicit SchemaJobs(Jobs& jobs) : jobs_(jobs) {}

  // Runs `work` on any thread, and then `done` on the loop. Once `owner` is gone, neither begins any more.
  void add(std::weak_ptr<const void> owner, std::function<void()> work, std::function<void()> done);
  // False: the job is somebody else's.
  bool completed(JobId id);

 private:
  struct Task {
    std::weak_ptr<const void> owner;
    std::function<void()> work;
    std::function<void()> done;
  };
  void begin_next();

  Jobs& jobs_;
  std::list<Task> waiting_;
  std::map<JobId, Task> running_;
};

}  // namespace ottla
