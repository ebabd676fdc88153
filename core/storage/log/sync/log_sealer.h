// Decides what the next seal of a Log does (seal_job.h), and applies its result. A seal writes the files beside the
// segments, and unlinks the segments that retention has released.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "core/storage/log/log_types.h"
#include "core/storage/log/segment/segment_deletion_queue.h"
#include "core/storage/log/sync/pending_seal.h"

namespace ottla {

class SealJob;

class LogSealer {
 public:
  LogSealer(Log& log, LogHost& host) : log_(log), host_(host) {}

  // Writes what is missing beside closed segments, and unlinks the released ones that are due. At a shutdown (`all`) it
  // also covers the active segment, with a snapshot at the log end. Starts no job if there is nothing to do, or if the
  // log cannot be sealed now.
  std::optional<JobId> seal(Instant now, bool all);
  // Makes the job that seal() would start, for a caller that starts it itself and then calls on_seal_started().
  std::unique_ptr<SealJob> make_seal(Instant now, bool all);
  void on_seal_started(JobId id) { job_ = id; }
  [[nodiscard]] const SegmentDeletionQueue& deletions() const { return deletions_; }

  // --- For the other parts of the log

  [[nodiscard]] bool has_job() const { return job_.has_value(); }
  bool completed(JobId id, Job& job);
  // Notes that the leader epochs or the list of segments have changed.
  void mark_dirty() { pending_.set_dirty(true); }
  // Takes a producer snapshot for the end of the active segment. Returns its checksum, or 0 if none was taken.
  uint32_t on_segment_closed();
  // Asks for a producer snapshot at the segment `base`. The segments before it are released once the snapshot is
  // written. Returns false if they need not wait for a snapshot.
  bool save_producers_below(Offset base, Instant now);
  void reset(PendingSeal pending);
  void set_has_auxiliary_files(bool has) { has_auxiliary_files_ = has; }
  // Queues a segment whose release will be in the journal's next frame. confirm_deletions() follows each durable frame.
  void delete_segment(Offset base, Instant now);
  void confirm_deletions();
  void drop_deletions() { deletions_ = {}; }

 private:
  struct Release {
    PendingSeal::Snapshot snapshot;
    Instant requested_at;
  };

  [[nodiscard]] bool skips_seals() const;
  void sealed(const SealJob& job);
  void continue_release(const SealJob& job);

  Log& log_;
  LogHost& host_;
  PendingSeal pending_;
  // A producer snapshot that has to be written before retention may release the segments below it.
  std::unique_ptr<Release> release_;
  SegmentDeletionQueue deletions_;
  std::optional<JobId> job_;
  // The flag is set if the directory may have files other than segments and partition.metadata.
  bool has_auxiliary_files_ = false;
};

}  // namespace ottla
