// Starts this node's part of the quorum. It recovers the log, reads quorum-state and the newest good snapshot, and then
// scans the log for the voters. Each step may wait for a job, or be retried after an error.
#pragma once

#include "core/replication/raft/context.h"
#include "core/replication/raft/snapshot_file.h"

namespace ottla::raft {

class Startup {
 public:
  explicit Startup(Context& context);

  // Runs all steps that are possible now. Startup is over when the context's phase is `running` or `failed`.
  void advance();
  void on_files_read(QuorumFilesRead& job);

 private:
  void open_log();
  void read_files();
  void restore_vote(const QuorumFilesRead& job, const Log& log);
  void scan_voters();

  Context& context_;
  LogSettingsPtr settings_;
  Instant load_after_;
  // The log has been scanned for voters up to this offset.
  Offset scanned_end_;
};

}  // namespace ottla::raft
