// Tracks the cold reads in progress. A reader starts a cold read when its bytes first have to be read from disk and
// verified, and readers of the same offset share it. When the read ends, the log's notification wakes the readers, and
// they try again.
#pragma once

#include <set>
#include <utility>

#include "core/foundation/base/hash_map.h"
#include "core/foundation/io/job.h"
#include "core/storage/log/log.h"

namespace ottla {

class ColdReads {
 public:
  // Starts a cold read unless one is running for this offset. Returns false if the log has failed.
  bool start(Log& log, const ReadRequest& request) {
    if (pending(log.number(), request.offset)) return true;
    const auto job = log.reader.start_cold_read(request);
    if (!job.ok()) return false;
    running_.emplace(log.number(), request.offset);
    by_job_[*job] = {log.number(), request.offset};
    return true;
  }
  [[nodiscard]] bool pending(LogNumber log, Offset offset) const { return running_.contains({log, offset}); }

  void ended(JobId job) {
    const Place* place = by_job_.find(job);
    if (place == nullptr) return;
    running_.erase(*place);
    by_job_.erase(job);
  }

 private:
  using Place = std::pair<LogNumber, Offset>;
  std::set<Place> running_;
  CounterMap<JobId, Place> by_job_;
};

}  // namespace ottla
