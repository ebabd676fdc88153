#include "core/storage/log/sync/pending_seal.h"

#include "core/foundation/base/crc32c.h"

namespace ottla {

PendingSeal::Snapshot PendingSeal::Snapshot::of(const ProducerState& producers, Offset end) {
  BytesBuffer bytes;
  BytesBuffer windows;
  producers.encode_snapshot(bytes);
  producers.encode_windows(windows);
  return {.offset = end, .crc = crc32c(bytes.view()), .bytes = bytes.freeze(), .windows = windows.freeze()};
}

uint32_t PendingSeal::take_snapshot(const ProducerState& producers, Offset end) {
  bytes_since_snapshot_ = 0;
  if (!snapshot_.has_value() || snapshot_->offset != end) snapshot_ = Snapshot::of(producers, end);
  return snapshot_->crc;
}

// A snapshot costs the loop 0.4 us for each producer. Where there are many, not every small segment gets one: a
// recovery then reads from an earlier snapshot on, and no more than this.
uint32_t PendingSeal::segment_closed(int64_t size, const ProducerState& producers, Offset end) {
  bytes_since_snapshot_ += size;
  const auto many = static_cast<int64_t>(producers.count());
  if (many >= kSnapshotThrottleProducerCount && bytes_since_snapshot_ < many * kSnapshotSpacing) return 0;
  return take_snapshot(producers, end);
}

void PendingSeal::snapshot_written(Offset offset) {
  if (!snapshot_.has_value() || snapshot_->offset != offset) return;
  snapshot_->written = true;
  snapshot_->bytes = Bytes();
}

}  // namespace ottla
