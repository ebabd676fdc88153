#include "core/replication/raft/quorum_snapshots.h"

#include <algorithm>

namespace ottla {

void QuorumSnapshots::load_found_files(QuorumFilesRead& files) {
  retained_ = files.valid();
  found_snapshot_ = files.take_snapshot();
  if (!retained_.empty() && retained_.back().end > Offset(0)) found_ = retained_.back();
  counted_end_ = covered_end();
}

void QuorumSnapshots::on_received(SnapshotStore& received) {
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

void QuorumSnapshots::schedule_next(Instant now) {
  if (options_.interval > Duration()) due_ = now + options_.interval;
}

bool QuorumSnapshots::is_due(Instant now) const {
  if (job_.has_value() || size_since_last_ == 0) return false;
  return size_since_last_ >= options_.bytes_between_snapshots || now >= due_;
}

Instant QuorumSnapshots::next_deadline(Instant now) const {
  return !job_.has_value() && size_since_last_ > 0 && now < due_ ? due_ : Instant::never();
}

LogResult<> QuorumSnapshots::save(Snapshot snapshot, const QuorumMembers& members, Instant now, Timestamp wall) {
  if (job_.has_value()) return Failure(LogError::not_ready);
  const bool newer = retained_.empty() || snapshot.end > retained_.back().end;
  if (!newer || snapshot.epoch < LeaderEpoch(0)) return Failure(LogError::offset_out_of_range);
  std::vector<SnapshotId> obsolete(retained_.begin(), retained_.end() - (retained_.empty() ? 0 : 1));
  size_since_last_ = 0;
  schedule_next(now);
  job_ = jobs_.start(
      std::make_unique<SnapshotSave>(disk_, directory_, std::move(snapshot), members, wall, std::move(obsolete)));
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
  std::erase_if(retained_, [&](const SnapshotId& retained) {
    return std::find(save.obsolete().begin(), save.obsolete().end(), retained) != save.obsolete().end();
  });
  retained_.push_back(save.id());
  std::sort(retained_.begin(), retained_.end());  // a newer one may have come from the leader meanwhile
  return true;
}

std::optional<Offset> QuorumSnapshots::obsolete_log_end() const {
  if (retained_.size() < 2) return std::nullopt;
  return retained_[retained_.size() - 2].end;
}

}  // namespace ottla
