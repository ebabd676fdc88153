// Writes the checkpoints of the journal (journal.h). A checkpoint begins a new journal file, syncs the segments whose
// batches have copies in older files, and appends the manifest of every log. It handles a few logs in each turn of the
// event loop. The logs keep running meanwhile, because each manifest is complete in itself and later records build on
// it.
//
// The checkpoint of a shutdown also says which logs end exactly where their manifests do. Kafka's checkpoint files are
// written after it.
#pragma once

#include <optional>

#include "core/storage/log/directory/log_table.h"
#include "core/storage/log/directory_jobs.h"
#include "core/storage/log/sync/sync_rounds.h"

namespace ottla {

class Checkpointer {
 public:
  Checkpointer(LogHost& host, const LogTable& logs, SyncRounds& rounds, Jobs& jobs, size_t logs_per_turn)
      : host_(host), logs_(logs), rounds_(rounds), jobs_(jobs), logs_per_turn_(logs_per_turn) {}

  // Asks for a checkpoint, even if the journal does not need one.
  void request() { is_requested_ = true; }
  // Begins the final checkpoint. No log may change from here on. The shutdown is not clean if the caller knows of
  // unsynced records.
  void begin_shutdown(bool has_unsynced_records);
  // Must be called in each turn of the event loop, and after each job. Returns the work done, in the units of
  // turn_budget.h.
  int64_t advance(Instant now);
  bool completed(JobId id, const Job& job);
  // Returns whether the shutdown has ended, even if it has failed. The next start treats a failed one as a crash.
  [[nodiscard]] bool has_shut_down() const { return shutdown_ == Shutdown::over; }

 private:
  enum class Shutdown : uint8_t { none, checkpointing, exporting, over };
  [[nodiscard]] bool waits_for_sync(const Log& log) const;

  LogHost& host_;
  const LogTable& logs_;
  SyncRounds& rounds_;
  Jobs& jobs_;
  const size_t logs_per_turn_;
  bool is_requested_ = false;
  // While a checkpoint is under way, this is the partition of the last log that it has covered.
  std::optional<TopicPartition> position_;
  // The previous checkpoint ended in this frame of the journal.
  FrameNumber last_frame_ = 0;
  Shutdown shutdown_ = Shutdown::none;
  bool has_unsynced_records_ = false;
  ExportJob::Offsets offsets_;
  std::optional<JobId> export_job_;
};

}  // namespace ottla
