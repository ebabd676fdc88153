// Tracks the snapshots of the metadata log on this node, decides when the next one is due, and saves it. This works the
// same way on leaders and followers.
//
// The two newest snapshots are kept, and so is the log from the end of the older one. If the newest snapshot turns out
// to be damaged, startup needs the older one and everything after it.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/foundation/io/job.h"
#include "core/replication/raft/snapshot_file.h"

namespace ottla {

class QuorumSnapshots {
 public:
  using Snapshot = ReplicatedLog::Snapshot;
  struct Options {
    // A snapshot is due after this many bytes of records.
    int64_t bytes_between_snapshots = 0;
    // A snapshot is also due after this time, if there is any new record. With 0, only the size counts.
    Duration interval;
  };

  // The references must outlive this object. `directory` is the folder of the metadata log.
  QuorumSnapshots(const Options& options, Disk& disk, std::string directory, Jobs& jobs, LogSink& sink)
      : options_(options), disk_(disk), directory_(std::move(directory)), jobs_(jobs), sink_(sink) {}

  // Takes over the snapshots that were found on disk at startup.
  void load_found_files(QuorumFilesRead& files);
  // Returns the newest snapshot that startup found or that the leader sent. It replaces the log below its end.
  [[nodiscard]] const std::optional<SnapshotId>& found() const { return found_; }
  [[nodiscard]] Offset covered_end() const { return found_ ? found_->end : Offset(0); }
  std::optional<Snapshot> take_found_snapshot() { return std::exchange(found_snapshot_, std::nullopt); }

  // Records that a snapshot from another node is on disk, and that the older snapshots are deleted.
  void on_stored(const SnapshotId& received) { retained_.assign(1, received); }
  // Records that the log restarts at the end of a snapshot from the leader.
  void on_received(SnapshotStore& received);
  [[nodiscard]] const std::vector<SnapshotId>& retained() const { return retained_; }

  // Counts appended or read records toward the next snapshot. Each record counts only once.
  void count(Offset from, Offset end, size_t size);
  // Restarts the interval until the next snapshot.
  void schedule_next(Instant now);
  [[nodiscard]] bool is_due(Instant now) const;
  [[nodiscard]] Instant next_deadline(Instant now) const;

  // Begins to save a snapshot, and to delete those that it makes obsolete.
  LogResult<> save(Snapshot snapshot, const QuorumMembers& members, Instant now, Timestamp wall);
  // Returns false if the job belongs to another owner.
  bool completed(JobId id, Job& result, Instant now);
  // Returns the offset below which the log is no longer needed, or nothing if the whole log is needed.
  [[nodiscard]] std::optional<Offset> obsolete_log_end() const;

 private:
  static constexpr Duration kRetryDelay = Duration::from_s(60);

  const Options options_;
  Disk& disk_;
  const std::string directory_;
  Jobs& jobs_;
  LogSink& sink_;

  // The snapshots on disk, sorted by their end offsets.
  std::vector<SnapshotId> retained_;
  std::optional<Snapshot> found_snapshot_;
  std::optional<SnapshotId> found_;
  std::optional<JobId> job_;
  int64_t size_since_last_ = 0;
  // The records below this offset have been counted toward a snapshot.
  Offset counted_end_;
  Instant due_ = Instant::never();
};

}  // namespace ottla
