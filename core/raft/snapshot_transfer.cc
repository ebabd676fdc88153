// How a node gets a snapshot when it lacks what the leader has dropped from its log.
//
// The node asks for one piece after the other, so the leader keeps nothing for it. When the whole snapshot is here, it
// is checked and put on the disk. Then the log begins anew behind it.
#include <algorithm>

#include "core/raft/quorum.h"

namespace ottla {

namespace {

constexpr Duration kPieceWait = Duration::from_s(1);  // it may come from a slow disk

}  // namespace

// --- The leader

void Quorum::hear(BrokerId from, const SnapshotRequest& request) {
  const auto reads_for = [&](const SnapshotReading& one) { return one.to == from; };
  if (role_ != Role::leader || request.epoch != epoch_) return;
  if (std::any_of(reading_.begin(), reading_.end(), reads_for)) return;
  for (Follower& follower : followers_) {
    if (follower.node.id == from) note_heard(follower);
  }
  const JobId job = jobs_.start(std::make_unique<SnapshotChunkRead>(directory_.disk, metadata_partition().text(),
                                                                    request.snapshot, request.position));
  reading_.push_back({.job = job, .to = from});
}

// If the snapshot is gone, the node gets no answer, and asks for a stream again. Then it hears of a newer snapshot.
bool Quorum::snapshot_piece_read(JobId id, const Job& result) {
  const auto reading = std::find_if(reading_.begin(), reading_.end(), [&](const auto& one) { return one.job == id; });
  if (reading == reading_.end()) return false;
  const BrokerId to = reading->to;
  reading_.erase(reading);
  const auto& read = finished<SnapshotChunkRead>(result);
  if (role_ != Role::leader || read.error().has_value()) return true;
  send(to, SnapshotChunk{.epoch = epoch_,
                         .snapshot = read.id(),
                         .position = read.position(),
                         .size = read.size(),
                         .bytes = read.bytes()});
  return true;
}

// --- The follower

void Quorum::get_snapshot(const SnapshotId& snapshot) {
  if (!getting_.has_value() || getting_->id != snapshot) {
    getting_.emplace().id = snapshot;
    sink_.info("gets a snapshot of the metadata from the leader", {{"snapshot", snapshot_file_name(snapshot)}});
  }
  ask_at_ = now_ + kPieceWait;
  const auto position = static_cast<int64_t>(getting_->bytes.size());
  send(leader_, SnapshotRequest{.epoch = epoch_, .snapshot = snapshot, .position = position});
}

void Quorum::hear(BrokerId from, const SnapshotChunk& piece) {
  if (from != leader_ || piece.epoch != epoch_ || !getting_.has_value() || piece.snapshot != getting_->id) return;
  const auto position = static_cast<int64_t>(getting_->bytes.size());
  const bool is_sound = piece.size <= static_cast<int64_t>(limits::kSnapshotSizeMax) && !piece.bytes.empty() &&
                        position + static_cast<int64_t>(piece.bytes.size()) <= piece.size;
  if (piece.position != position || !is_sound) return;
  heard_from_leader();
  getting_->bytes.append(piece.bytes);
  if (static_cast<int64_t>(getting_->bytes.size()) < piece.size) return get_snapshot(piece.snapshot);
  job_ = jobs_.start(std::make_unique<SnapshotStore>(directory_.disk, metadata_partition().text(), getting_->id,
                                                     getting_->bytes.freeze(), snapshots_.kept()));
  getting_.reset();
}

// The snapshot is on the disk before the log below it goes. If the node stops in between, the next start sees that the
// log ends below the snapshot.
void Quorum::snapshot_stored(SnapshotStore& job) {
  if (job.error().has_value() || job.is_damaged()) {
    sink_.warn("cannot take over a snapshot of the metadata",
               {{"snapshot", snapshot_file_name(job.id())},
                {"error", job.is_damaged() ? "it is damaged" : describe(*job.error(), "")}});
    ask_at_ = now_ + kRetryDelay;
    return;
  }
  snapshots_.note_stored(job.id());
  Log* log = ready_log();
  if (log == nullptr || !log->restart_at(job.id().end).ok()) {
    ask_at_ = now_ + kRetryDelay;  // it is still being cut, for instance because another node leads by now
    return;
  }
  snapshots_.take_received(job);
  history_.begin(job.id().end, job.members());
  committed_end_ = std::max(committed_end_, job.id().end);
  told_snapshot_ = false;
  cutting_ = true;
}

}  // namespace ottla
