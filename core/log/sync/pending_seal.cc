#include "core/log/sync/pending_seal.h"

#include <utility>

namespace ottla {

void PendingSeal::epochs_changed(Offset offset) {
  if (!epochs_from_.has_value() || offset < *epochs_from_) epochs_from_ = offset;
}

void PendingSeal::epochs_written(const LeaderEpochs& current, BytesView written, Offset end) {
  if (!epochs_from_.has_value()) return;
  BytesBuffer bytes;
  current.encode(bytes);
  if (bytes.view() == written) {
    epochs_from_.reset();
  } else if (*epochs_from_ < end) {
    epochs_from_ = end;
  }
}

void PendingSeal::take_snapshot(const ProducerState& producers, Offset end) {
  bytes_since_snapshot_ = 0;
  if (snapshot_.has_value() && snapshot_->offset == end) return;
  BytesBuffer bytes;
  producers.encode_snapshot(bytes);
  Snapshot snapshot{.offset = end, .bytes = bytes.freeze(), .windows = {}};
  producers.encode_windows(bytes);
  snapshot.windows = bytes.freeze();
  snapshot_ = std::move(snapshot);
}

// A snapshot costs the loop 0.4 us for each producer. Where there are many, not every small segment gets one: a
// recovery then reads from an earlier snapshot on, and no more than this.
void PendingSeal::segment_closed(int64_t size, const ProducerState& producers, Offset end) {
  bytes_since_snapshot_ += size;
  const auto many = static_cast<int64_t>(producers.count());
  if (many < kSnapshotThrottleProducerCount || bytes_since_snapshot_ >= many * kSnapshotSpacing)
    take_snapshot(producers, end);
}

void PendingSeal::snapshot_written(Offset offset) {
  if (!snapshot_.has_value() || snapshot_->offset != offset) return;
  snapshot_->written = true;
  snapshot_->bytes = Bytes();
}

void PendingSeal::notes_unlinked(const std::vector<Offset>& bases) {
  for (const Offset base : bases) segments_with_notes_.erase(base);
}

void PendingSeal::loaded(std::optional<Offset> epochs_from, std::optional<std::pair<Offset, Bytes>> windows) {
  if (epochs_from.has_value()) epochs_changed(*epochs_from);
  snapshot_.reset();
  if (windows.has_value()) {
    snapshot_ = Snapshot{.offset = windows->first, .bytes = {}, .windows = std::move(windows->second), .written = true};
  }
  side_file_dirty_ = true;
}

}  // namespace ottla
