// Parses and compares schemas off the event loop, and adds the parsed schemas to the cache.
#pragma once

#include <functional>
#include <string>

#include "core/broker/runtime/job_queue.h"
#include "core/coordinators/registry/parsed_schemas.h"

namespace ottla {

class SchemaJobs {
 public:
  SchemaJobs(JobQueue& jobs, registry::ParsedSchemas& cache) : jobs_(jobs), cache_(cache) {}

  // Runs `work` in a job when it is the user's turn, and then `done` on the event loop. Dropping the handle cancels
  // both.
  [[nodiscard]] JobQueue::Handle start(std::string user, registry::Work work, std::function<void()> done);
  // Returns false if the job belongs to another owner.
  bool completed(Job& job);

 private:
  JobQueue& jobs_;
  registry::ParsedSchemas& cache_;
};

}  // namespace ottla
