// Helps to implement ReplicatedLog::read(), which reads a log's batches for a state machine. Bytes that are in memory
// are returned at once, and others after a cold read.
#pragma once

#include <optional>
#include <vector>

#include "core/storage/log/log.h"
#include "core/storage/log/replicated_log.h"

namespace ottla {

class RecordsReader {
 public:
  // Reads batches below `end`, as ReplicatedLog::read() describes. Fails with io after several cold reads that did not
  // help, because a caller that retries at once would otherwise never stop.
  LogResult<std::optional<ReplicatedLog::Records>> read(Log& log, Offset offset, Offset end, size_t size_max);
  // Must be called when a job of the log has ended, after the log has applied its result.
  void job_ended(JobId id);
  // Returns the offsets at which a read that had to wait may be tried again. Each offset is returned once.
  std::vector<Offset> take_readable();

 private:
  struct PendingRead {
    Offset offset;
    // Identifies the job that fetches the bytes from the disk, and is cleared when that job has ended.
    std::optional<JobId> job;
    int attempts = 1;
    bool reported = false;
  };
  static constexpr int kAttemptsMax = 3;
  std::vector<PendingRead> cold_;
};

}  // namespace ottla
