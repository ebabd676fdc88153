// Parses and compares schemas off the event loop, and gives what was parsed to the cache.
#pragma once

#include <functional>
#include <string>

#include "core/broker/runtime/job_queue.h"
#include "core/coordinators/registry/parsed_schemas.h"

namespace ottla {

class SchemaJobs {
 public:
  SchemaJobs(JobQueue& jobs, registry::ParsedSchemas& cache) : jobs_(jobs), cache_(cache) {}

  // Runs `work` in the user's turn, and then `done` on the loop, unless the handle is gone.
  [[nodiscard]] JobQueue::Handle start(std::string user, registry::Work work, std::function<void()> done);
  // False: the job is somebody else's.
  bool completed(Job& job);

 private:
  JobQueue& jobs_;
  registry::ParsedSchemas& cache_;
};

}  // namespace ottla
