// Reads a log's batches for a state machine: bytes that are in memory at once, others after a cold read. For
// implementers of ReplicatedLog::read().
#pragma once

#include <optional>
#include <vector>

#include "core/storage/log/log.h"
#include "core/storage/log/replicated_log.h"

namespace ottla {

class RecordsReader {
 public:
  // As ReplicatedLog::read, below `end`. Fails with io after some cold reads that did not help: a caller that tried
  // again at once would never stop.
  LogResult<std::optional<ReplicatedLog::Records>> read(Log& log, Offset offset, Offset end, size_t size_max);
  // To be called when a job of the log ended, after the log has applied its result.
  void job_ended(JobId id);
  // Offsets where a read that had to wait may be tried again. Each is returned once.
  std::vector<Offset> take_readable();

 private:
  struct PendingRead {
    Offset offset;
    std::optional<JobId> job;  // none once it has ended
    int attempts = 1;
    bool reported = false;
  };
  static constexpr int kAttemptsMax = 3;
  std::vector<PendingRead> cold_;
};

}  // namespace ottla
