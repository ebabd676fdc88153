// A Log's side of compaction (core/storage/cleanup): it takes the segments that a pass has written, and puts them in
// the place of their originals, one at a time. The log keeps serving and appending, because only closed segments
// change.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <vector>

#include "core/storage/log/log_types.h"
#include "core/storage/log/segment/segment.h"

namespace ottla {

class LogCompaction {
 public:
  LogCompaction(Log& log, LogHost& host) : log_(log), host_(host) {}

  // No truncation runs during a pass. The returned flag becomes true when one is waiting, and the pass should then end.
  // The replacements of the previous pass must be done.
  std::shared_ptr<const std::atomic<bool>> begin_pass();
  void end_pass();
  // Queues `compacted` to replace the closed segments from its base up to `end`. Its file is durable as
  // "<base>.log.cleaned". The host is notified when the replacement is done. Fails with not_ready if `generation` is
  // stale or the first segment is gone; the next pass or startup then removes the file.
  LogResult<> replace_segments(uint64_t generation, Offset end, LoadedSegment compacted, Offset removed_tombstones_end);
  // Returns the number of compacted segments that have not finished replacing their originals.
  [[nodiscard]] size_t replacement_count() const { return replacements_.size(); }
  [[nodiscard]] bool is_replacing() const { return !replacements_.empty(); }

  // Returns the offset below which no key has two records. It must never be too high. Later passes do not put the keys
  // below it into their map, so they would remove a tombstone before the value that it hides. So the offset rises only
  // after the queued replacements, and becomes 0 when the log is imported or truncated below it. The journal stores it.
  [[nodiscard]] Offset compacted_end() const;
  void set_compacted_end(Offset end);
  // Compaction may have dropped tombstones and transaction markers below this offset. A replica that ends lower may
  // lack them, and keep what they would have removed. After a restart the exact offset is unknown, so it covers all
  // closed segments. It rises at the moment of each removal, so a reader that remembers it notices a removal during its
  // read.
  [[nodiscard]] Offset removed_tombstones_end() const { return removed_tombstones_end_; }
  // Like removed_tombstones_end(), but for readers outside the cluster. The records below `copied_end` may be copies
  // from a log that was already compacted, so the result is at least `copied_end`. The result still rises whenever this
  // log drops tombstones, even below that offset.
  [[nodiscard]] Offset removed_tombstones_end(Offset copied_end) const {
    return std::max(removed_tombstones_end_, copied_end + removal_count_);
  }
  void tombstones_removed_below(Offset end) {
    removed_tombstones_end_ = std::max(removed_tombstones_end_ + 1, end);
    ++removal_count_;
  }

  // --- For the other parts of the log

  [[nodiscard]] bool is_running() const { return is_cancelled_ != nullptr; }
  void cancel() {
    if (is_running()) is_cancelled_->store(true);
  }
  void drop_replacements() { replacements_.clear(); }
  void reset_removed_tombstones_end();

  // The following functions are the steps of the first queued replacement, in order. The loader decides when each step
  // is due (load_steps.h).
  void announce_replacement();
  // Renames the new file, and returns the job that deletes the originals. Returns null if the log went offline.
  std::unique_ptr<Job> apply_replacement();
  // Called when the job that deletes the originals has ended. Returns the compacted end for the journal.
  [[nodiscard]] Offset on_replaced();
  [[nodiscard]] bool is_replaced() const { return is_replacing() && replacements_.front().is_done; }
  void finish_replacement();

 private:
  struct Replacement {
    // The pointer to the compacted segment is null once the log has taken it over.
    std::unique_ptr<Segment> segment;
    Offset end;
    Offset removed_tombstones_end;
    // Only the last segment of a finished compaction pass carries the log's new compacted_end().
    Offset compacted_end{};
    bool is_done = false;
  };

  Log& log_;
  LogHost& host_;
  // Points to the cancellation flag of the running pass, and is null if no pass runs.
  std::shared_ptr<std::atomic<bool>> is_cancelled_;
  std::vector<Replacement> replacements_;
  Offset removed_tombstones_end_;
  int64_t removal_count_ = 0;
};

}  // namespace ottla
