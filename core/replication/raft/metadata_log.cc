#include "core/replication/raft/metadata_log.h"

#include <algorithm>
#include <string>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/record/batch_check.h"
#include "core/protocol/record/batch_view.h"
#include "core/replication/raft/control_batches.h"

namespace ottla::raft {

std::optional<Offset> next_offset_after(BytesView batches) {
  std::optional<Offset> next;
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    if (!batch.ok()) return std::nullopt;
    next = batch->next_offset();
    batches = batches.from(batch->size());
  }
  return next;
}

MetadataLog::MetadataLog(const QuorumOptions& options, LogDirectory& directory, Jobs& jobs, LogSink& sink)
    : partition_{std::string(kMetadataTopic), PartitionIndex(0)},
      directory_(directory),
      snapshots_({.bytes_between_snapshots = options.snapshot_after, .interval = options.snapshot_interval},
                 directory.disk, partition_.text(), jobs, sink) {}

// The leader may still send batches while the directory stops.
Log* MetadataLog::ready() const {
  return log_ != nullptr && log_->state() == LogState::ready && !directory_.stopping() ? log_ : nullptr;
}

// The log records an epoch with its first batch. After a snapshot there may be none yet.
LogPosition MetadataLog::position() const {
  if (empty()) return {};
  const LeaderEpoch epoch = log_->epochs().at(end() - 1);
  const auto& found = snapshots_.found();
  const bool only_snapshot = epoch == kNoLeaderEpoch && found.has_value() && found->end == end();
  return {.epoch = only_snapshot ? found->epoch : epoch, .end = end()};
}

void MetadataLog::advance_high_watermark(Offset offset) {
  OTTLA_ASSERT(offset >= high_watermark_, offset, high_watermark_);
  high_watermark_ = offset;
}

void MetadataLog::store_high_watermark() {
  if (ready() != nullptr && high_watermark_ > log_->last_high_watermark())
    log_->advance_high_watermark(high_watermark_);
}

uint32_t MetadataLog::epoch_id(LeaderEpoch epoch) const {
  const auto found = epoch_ids_.find(epoch);
  return found == epoch_ids_.end() ? 0 : found->second;
}

void MetadataLog::note_epoch_start(const BatchView& batch, LeaderEpoch epoch) {
  constexpr size_t kEpochIdsMax = 1000;
  epoch_ids_[epoch] = batch.crc();
  if (epoch_ids_.size() > kEpochIdsMax) epoch_ids_.erase(epoch_ids_.begin());
}

bool MetadataLog::are_intact(BytesView batches) {
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    if (!batch.ok() || !check_stored(*batch, scratch_).ok()) return false;
    batches = batches.from(batch->size());
  }
  return true;
}

bool MetadataLog::apply_voter_changes(BytesView batches) {
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    OTTLA_ASSERT(batch.ok());
    batches = batches.from(batch->size());
    if (!batch->attributes().control()) continue;
    const auto members = voters_in(*batch, scratch_);
    if (!members.ok()) return false;
    if (begins_epoch(*batch, scratch_)) note_epoch_start(*batch, batch->leader_epoch());
    if (!members->has_value()) continue;
    history_.add({.start = batch->base_offset(), .end = batch->next_offset(), .members = **members});
  }
  return true;
}

void MetadataLog::truncate_to(Offset offset) {
  OTTLA_ASSERT(offset >= high_watermark_, offset, high_watermark_);
  OTTLA_ASSERT(ready() != nullptr && !is_truncating_);
  is_truncating_ = log_->loader.truncate_to(offset).ok();
}

// The snapshot is on the disk before the log below it is dropped. If the node stops in between, the next start sees
// that the log ends below the snapshot.
bool MetadataLog::install(SnapshotStore& stored) {
  const Offset snapshot_end = stored.id().end;
  snapshots_.on_stored(stored.id());
  if (ready() == nullptr || !log_->loader.restart_at(snapshot_end).ok()) return false;
  snapshots_.on_received(stored);
  history_.begin(snapshot_end, stored.members());
  epoch_ids_.clear();
  advance_high_watermark(std::max(high_watermark_, snapshot_end));
  is_truncating_ = true;
  return true;
}

void MetadataLog::finish_truncation() {
  OTTLA_ASSERT(ready() != nullptr && is_truncating_);
  is_truncating_ = false;
  history_.truncate(end());
}

}  // namespace ottla::raft
