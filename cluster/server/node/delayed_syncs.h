// Holds back the results of the syncs that producers wait for, while a node of a test cluster has a slow disk. No
// thread sleeps, because the nodes of a process share their threads. A directory runs only a few such syncs at a time.
#pragma once

#include <utility>
#include <vector>

#include "core/broker/broker.h"
#include "core/foundation/io/job.h"

namespace ottla {

class DelayedSyncs {
 public:
  // `delay` outlives this object, or is null. A change of it applies to the results that are held, too.
  explicit DelayedSyncs(const Duration* delay) : delay_(delay) {}

  [[nodiscard]] bool applies_to(const Job& job) const {
    return delay_ != nullptr && *delay_ > Duration() && job.syncs_records();
  }
  void hold(JobId id, JobResult result, Instant now) { held_.push_back({now, id, std::move(result)}); }
  [[nodiscard]] Instant next_deadline() const {
    return held_.empty() ? Instant::never() : held_.front().ended + *delay_;
  }
  void complete_due(Broker& broker, Instant now) {
    for (; next_deadline() <= now; held_.erase(held_.begin()))
      broker.completed(held_.front().id, std::move(held_.front().result));
  }

 private:
  struct Held {
    Instant ended;
    JobId id;
    JobResult result;
  };

  const Duration* delay_;
  std::vector<Held> held_;
};

}  // namespace ottla
