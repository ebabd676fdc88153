#include "core/raft/quorum_snapshots.h"

#include <algorithm>

namespace ottla {

void QuorumSnapshots::take_found(QuorumFilesRead& files) {
  kept_ = files.good();
  found_snapshot_ = files.take_snapshot();
  if (!kept_.empty() && kept_.back().end > Offset(0)) found_ = kept_.back();
  counted_end_ = covered_end();
}

void QuorumSnapshots::take_received(SnapshotStore& received) {
  found_snapshot_ = received.take_snapshot();
  found_ = received.id();
  counted_end_ = covered_end();
  size_since_last_ = 0;
}

void QuorumSnapshots::count(Offset from, Offset end, size_t size) {
  if (from < counted_end_) return;
  size_since_last_ += static_cast<int64_t>(size);
  counted_end_ = end;
}

void QuorumSnapshots::plan_next(Instant now) {
  if (options_.interval > Duration()) due_ = now + options_.interval;
}

bool QuorumSnapshots::is_due(Instant now) const {
  if (job_.has_value() || size_since_last_ == 0) return false;
  return size_since_last_ >= options_.size_between || now >= due_;
}

Instant QuorumSnapshots::next_deadline(Instant now) const {
  return !job_.has_value() && size_since_last_ > 0 && now < due_ ? due_ : Instant::never();
}

LogResult<> QuorumSnapshots::save(Snapshot snapshot, const QuorumMembers& members, Instant now, Timestamp wall) {
  if (job_.has_value()) return Failure(LogError::not_ready);
  const bool newer = kept_.empty() || snapshot.end > kept_.back().end;
  if (!newer || snapshot.epoch < LeaderEpoch(0)) return Failure(LogError::offset_out_of_range);
  std::vector<SnapshotId> obsolete(kept_.begin(), kept_.end() - (kept_.empty() ? 0 : 1));
  size_since_last_ = 0;
  plan_next(now);
  job_ = jobs_.start(
      std::make_unique<SnapshotSave>(disk_, folder_, std::move(snapshot), members, wall, std::move(obsolete)));
  return {};
}

bool QuorumSnapshots::completed(JobId id, Job& result, Instant now) {
  if (job_ != id) return false;
  job_.reset();
  const auto& save = finished<SnapshotSave>(result);
  if (!save.saved()) {
    sink_.warn("cannot save a snapshot of the metadata",
               {{"snapshot", snapshot_file_name(save.id())}, {"error", describe(*save.error(), "")}});
    due_ = now + kRetryDelay;
    size_since_last_ = std::max<int64_t>(size_since_last_, 1);  // so that the next one is due then
    return true;
  }
  sink_.info("saved a snapshot of the metadata", {{"snapshot", snapshot_file_name(save.id())}});
  std::erase_if(kept_, [&](const SnapshotId& kept) {
    return std::find(save.obsolete().begin(), save.obsolete().end(), kept) != save.obsolete().end();
  });
  kept_.push_back(save.id());
  std::sort(kept_.begin(), kept_.end());  // a newer one may have come from the leader meanwhile
  return true;
}

std::optional<Offset> QuorumSnapshots::obsolete_log_end() const {
  if (kept_.size() < 2) return std::nullopt;
  return kept_[kept_.size() - 2].end;
}

}  // namespace ottla
