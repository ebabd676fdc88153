// Collects what the next SealJob has to write beside a log's batches: the leader epochs, a snapshot of its producers,
// and the side file, which has the checksums of all files. (Each Segment knows itself whether its index files are
// missing.)
//
// All of it can be rebuilt from the batches. If something is missing, the next startup takes longer, but no data is
// lost.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/log/files/leader_epochs.h"
#include "core/log/producer_state.h"

namespace ottla {

class PendingSeal {
 public:
  // --- Leader epochs

  // From `offset` on the epochs' file is out of date.
  void epochs_changed(Offset offset);
  // The recovery point must stay at or below this: recovery trusts the file up to there.
  [[nodiscard]] std::optional<Offset> epochs_from() const { return epochs_from_; }
  // The epochs' file now contains `written`, which has every epoch that starts below `end`.
  void epochs_written(const LeaderEpochs& current, BytesView written, Offset end);

  // --- The newest producer snapshot. `windows` (what producers sent before their last batches) also goes into every
  // side file, until the next snapshot.

  struct Snapshot {
    Offset offset;
    Bytes bytes;
    Bytes windows;
    bool written = false;
  };
  void take_snapshot(const ProducerState& producers, Offset end);
  // A segment of this size was closed at `end`. Takes a snapshot, unless there are many producers and few new bytes.
  void segment_closed(int64_t size, const ProducerState& producers, Offset end);
  [[nodiscard]] const std::optional<Snapshot>& snapshot() const { return snapshot_; }
  [[nodiscard]] bool has_unwritten_snapshot() const { return snapshot_.has_value() && !snapshot_->written; }
  void snapshot_written(Offset offset);

  // --- The side file

  [[nodiscard]] bool is_side_file_dirty() const { return side_file_dirty_; }
  void mark_side_file_dirty() { side_file_dirty_ = true; }
  void clear_side_file_dirty() { side_file_dirty_ = false; }

  // --- Replacement notes, which compaction leaves beside a segment until the side file lists that segment

  void listed(const std::vector<Offset>& bases) { segments_with_notes_.insert(bases.begin(), bases.end()); }
  [[nodiscard]] bool may_have_note(Offset base) const { return segments_with_notes_.contains(base); }
  void notes_unlinked(const std::vector<Offset>& bases);
  void remove_notes_below(Offset base) {
    segments_with_notes_.erase(segments_with_notes_.begin(), segments_with_notes_.lower_bound(base));
  }

  // --- A load read the files, and wrote or removed what it had to. `windows`: of the newest snapshot that has a file.
  void loaded(std::optional<Offset> epochs_from, std::optional<std::pair<Offset, Bytes>> windows);

 private:
  static constexpr int64_t kSnapshotThrottleProducerCount = 1024;
  static constexpr int64_t kSnapshotSpacing = 1024;  // bytes of log for each producer

  std::optional<Offset> epochs_from_;
  std::optional<Snapshot> snapshot_;
  int64_t bytes_since_snapshot_ = 0;  // of the segments that were closed since
  bool side_file_dirty_ = false;
  std::set<Offset> segments_with_notes_;  // segments that the side file lists, and whose note may still be there
};

}  // namespace ottla
