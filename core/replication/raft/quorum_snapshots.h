// The snapshots of the metadata log on this node: which there are, when the next one is due, and its saving. Leaders
// and followers do the same here.
//
// The two newest are kept. The log must be kept from the end of the older one on: if the newest turns out to be
// damaged, a start needs the older one and everything after it.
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
    int64_t bytes_between_snapshots = 0;  // a snapshot is due after so many bytes of records
    Duration interval;                    // or after this time, if there was any record; 0: only by size
  };

  // The references outlive this. `directory` is the log's.
  QuorumSnapshots(const Options& options, Disk& disk, std::string directory, Jobs& jobs, LogSink& sink)
      : options_(options), disk_(disk), directory_(std::move(directory)), jobs_(jobs), sink_(sink) {}

  // Takes what a start has found on disk.
  void load_found_files(QuorumFilesRead& files);
  // The newest snapshot that the start has found; it covers the log below its end.
  [[nodiscard]] const std::optional<SnapshotId>& found() const { return found_; }
  [[nodiscard]] Offset covered_end() const { return found_ ? found_->end : Offset(0); }
  std::optional<Snapshot> take_found_snapshot() { return std::exchange(found_snapshot_, std::nullopt); }

  // A snapshot from another node is on the disk, and those before it are not any more.
  void on_stored(const SnapshotId& received) { retained_.assign(1, received); }
  // The log restarts at the end of that snapshot.
  void on_received(SnapshotStore& received);
  [[nodiscard]] const std::vector<SnapshotId>& retained() const { return retained_; }

  // Records were appended or read. Each record counts once.
  void count(Offset from, Offset end, size_t size);
  // Begins a new interval.
  void schedule_next(Instant now);
  [[nodiscard]] bool is_due(Instant now) const;
  [[nodiscard]] Instant next_deadline(Instant now) const;

  // Begins to save a snapshot, and to delete those that it makes obsolete.
  LogResult<> save(Snapshot snapshot, const QuorumMembers& members, Instant now, Timestamp wall);
  // Returns false if the job belongs to another owner.
  bool completed(JobId id, Job& result, Instant now);
  // The log below this offset is no longer needed; none if it is needed completely.
  [[nodiscard]] std::optional<Offset> obsolete_log_end() const;

 private:
  static constexpr Duration kRetryDelay = Duration::from_s(60);

  const Options options_;
  Disk& disk_;
  const std::string directory_;
  Jobs& jobs_;
  LogSink& sink_;

  std::vector<SnapshotId> retained_;  // ordered by end
  std::optional<Snapshot> found_snapshot_;
  std::optional<SnapshotId> found_;
  std::optional<JobId> job_;
  int64_t size_since_last_ = 0;
  Offset counted_end_;  // records below it were counted
  Instant due_ = Instant::never();
};

}  // namespace ottla
