// Takes the jobs of all modules of a broker, gives them ids, and keeps them until the end of the turn.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "core/io/job.h"

namespace ottla {

class JobQueue final : public Jobs {
 public:
  JobId start(std::unique_ptr<Job> job) override {
    const JobId id(next_id_++);
    started_.emplace_back(id, std::move(job));
    ++running_count_;
    return id;
  }
  // Appends the jobs that were started since the last call to `out`.
  void take(std::vector<std::pair<JobId, std::unique_ptr<Job>>>& out) {
    for (auto& one : started_) out.push_back(std::move(one));
    started_.clear();
  }
  void ended() { --running_count_; }
  [[nodiscard]] size_t running_count() const { return running_count_; }

 private:
  std::vector<std::pair<JobId, std::unique_ptr<Job>>> started_;
  uint64_t next_id_ = 1;
  size_t running_count_ = 0;
};

}  // namespace ottla
