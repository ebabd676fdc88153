// What a log has yet to do with its files before it is ready again: see Log::advance() for the order.
#pragma once

#include <memory>
#include <optional>

#include "core/foundation/io/job.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/sync/pending_seal.h"

namespace ottla {

struct LoadedLog;

struct PendingLoad {
  bool needs_redo = false;      // the journal's copies are written into the segments
  bool repeats_intent = false;  // the manifest's intent is from an earlier process
  std::optional<Offset> restart_at;
  std::unique_ptr<PendingSeal::Snapshot> earlier_producers;  // with which the log restarts
  bool reads = false;                                        // a LoadJob is to run
  std::optional<Offset> truncate_to;
  // A sync failed. The log is truncated to the end of its manifest and continues in a new file, into which memory's
  // batches are written again.
  bool rewrites = false;
  std::unique_ptr<LoadedLog> result;  // the log takes it when the files and the journal agree with it
  std::optional<Offset> then_truncate_to;

  std::optional<JobId> job;
  JobPriority priority = JobPriority::request;
  bool is_queued = false;  // the host has not admitted the job yet
  bool is_first = true;    // no LoadJob of this log has begun
};

}  // namespace ottla
