// Collects what the next SealJob has to write beside a log's batches: a snapshot of its producers, the leader epochs
// and the side file. (Each Segment knows itself whether its index files are missing.)
//
// These files are caches and exports. If one is missing or old, the next load takes longer, but no record is lost. Only
// the producer snapshot at the first segment, with its windows, has something that the batches lack: the producers of
// deleted batches.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "core/foundation/base/bytes.h"
#include "core/storage/log/producer_state.h"

namespace ottla {

class PendingSeal {
 public:
  // The newest producer snapshot. `windows` (what producers sent before their last batches) goes into every side file,
  // until the next snapshot.
  struct Snapshot {
    Offset offset;
    // The checksum covers the snapshot's file.
    uint32_t crc = 0;
    // The bytes are kept only until the file is written.
    Bytes bytes{};
    Bytes windows;
    bool written = false;

    static Snapshot of(const ProducerState& producers, Offset end);
  };

  PendingSeal() = default;
  // Starts with the producer snapshot that the load has found. `is_dirty` says that ottla.sums is out of date.
  PendingSeal(std::optional<Snapshot> snapshot, bool is_dirty) : snapshot_(std::move(snapshot)), is_dirty_(is_dirty) {}

  // Takes a producer snapshot at `end`, and returns its checksum.
  uint32_t take_snapshot(const ProducerState& producers, Offset end);
  // Takes a producer snapshot for a segment of `size` bytes that was closed at `end`, and returns its checksum. If
  // there are many producers and few new bytes, it takes no snapshot and returns 0.
  uint32_t segment_closed(int64_t size, const ProducerState& producers, Offset end);
  [[nodiscard]] const std::optional<Snapshot>& snapshot() const { return snapshot_; }
  void set_snapshot(Snapshot snapshot) { snapshot_ = std::move(snapshot); }
  void snapshot_written(Offset offset);

  // Returns whether the snapshot, the leader epoch file or the side file is out of date.
  [[nodiscard]] bool is_dirty() const { return is_dirty_ || (snapshot_.has_value() && !snapshot_->written); }
  void set_dirty(bool is_dirty) { is_dirty_ = is_dirty; }

 private:
  static constexpr int64_t kSnapshotThrottleProducerCount = 1024;
  // With many producers, a snapshot is taken only after this many bytes of log per producer.
  static constexpr int64_t kSnapshotSpacing = 1024;

  std::optional<Snapshot> snapshot_;
  // Counts the bytes of the segments that were closed since the last snapshot.
  int64_t bytes_since_snapshot_ = 0;
  bool is_dirty_ = false;
};

}  // namespace ottla
