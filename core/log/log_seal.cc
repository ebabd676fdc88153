// Writing what belongs beside a log's batches: what a SealJob gets, and what its result means.
#include <algorithm>
#include <utility>

#include "core/base/crc32c.h"
#include "core/log/log.h"
#include "core/log/seal_job.h"

namespace ottla {

std::optional<JobId> Log::seal(Instant now, bool all) {
  auto job = make_seal(now, all);
  if (job == nullptr) return std::nullopt;
  seal_begun(host_.start(number_, std::move(job)));
  return seal_job_;
}

std::unique_ptr<SealJob> Log::make_seal(Instant now, bool all) {
  if (state_ != LogState::ready || seal_job_.has_value()) return nullptr;
  SealJob::Input input;
  input.disk = &host_.disk;
  input.folder = folder();
  input.generation = generation_;
  input.durable = all;
  // A log without a single append needs no files: the next start is as quick without them.
  const bool blank = log_start_ == log_end_ && segments_.size() == 1 && active().empty() && producers_.empty();
  const bool closes_active = all && !blank;
  if (closes_active) unsealed_.take_snapshot(producers_, log_end_);
  if (all) release_preallocation();
  for (const auto& segment : segments_) {
    const bool active = segment == segments_.back();
    if (segment->sealed() || (active && !closes_active)) continue;
    // The side file cannot list an unsynced segment (below), and this one may leave the log before it is synced.
    if ((segment->dirty || segment->syncing) && !all) continue;
    SegmentContent& content = segment->content();
    OTTLA_ASSERT(content.indexes() != nullptr);
    content.complete_time_index();
    EncodedIndexes encoded = EncodedIndexes::of(*content.indexes());
    content.set_file_sums(EncodedIndexes::sum(encoded.index), EncodedIndexes::sum(encoded.time_index),
                          EncodedIndexes::sum(encoded.aborted_index));
    input.indexes.emplace_back(segment->base(), std::move(encoded));
    input.segments.push_back(segment->base());
  }
  SegmentDeletionQueue::ToUnlink due = deletions_.begin_unlinking(now, all);
  input.to_unlink = std::move(due.bases);
  input.to_close = std::move(due.to_close);
  for (const auto& segment : segments_) {
    OTTLA_ASSERT(std::find(input.to_unlink.begin(), input.to_unlink.end(), segment->base()) == input.to_unlink.end(),
                 segment->base());
  }
  input.notes_to_unlink = notes_to_unlink(input.segments, input.to_unlink);
  if (input.indexes.empty() && input.to_unlink.empty() && input.notes_to_unlink.empty() &&
      !unsealed_.snapshot_waits() && !unsealed_.side_file_changed() && !unsealed_.epochs_from().has_value()) {
    return nullptr;
  }
  BytesBuffer bytes;
  epochs_.encode(bytes);
  input.epochs = bytes.freeze();
  input.epochs_end = log_end_;
  input.side.topic_id = topic_id_;
  input.side.leader_epochs_crc = crc32c(*input.epochs);
  for (const auto& segment : segments_) {
    const bool sealed = segment->sealed() || std::find(input.segments.begin(), input.segments.end(), segment->base()) !=
                                                 input.segments.end();
    // A crash may leave less of a segment that is not synced, so recovery has to read that one.
    if (sealed && (segment->end() <= synced_end() || all)) input.side.segments.push_back(segment->content().summary());
  }
  if (const auto& snapshot = unsealed_.snapshot(); snapshot.has_value()) {
    if (!snapshot->written) input.snapshot.emplace(snapshot->offset, snapshot->bytes);
    input.side.windows_offset = snapshot->offset;
    input.side.windows = snapshot->windows;
  }
  unsealed_.side_file_taken();
  return std::make_unique<SealJob>(std::move(input));
}

// Compaction's replacement notes of segments that the side file will list. None while a pass runs, because it may write
// one at any moment; and none of a segment whose originals are still there.
std::vector<Offset> Log::notes_to_unlink(const std::vector<Offset>& sealing, const std::vector<Offset>& unlinking) {
  unsealed_.listed(sealing);
  if (compaction_cancelled_ != nullptr) return {};
  std::vector<Offset> notes;
  for (size_t index = 0; index < segments_.size(); ++index) {
    const Offset base = segments_[index]->base();
    const Offset end = index + 1 < segments_.size() ? segments_[index + 1]->base() : log_end_;
    if (unsealed_.may_have_note(base) && !deletions_.any_between(base, end, unlinking)) notes.push_back(base);
  }
  unsealed_.notes_unlinked(notes);
  unsealed_.forget_notes_below(segments_.front()->base());
  return notes;
}

void Log::sealed(SealJob& job) {
  const SealJob::Input& input = job.input();
  if (job.error().has_value()) {
    // The next tick tries again. Only the time that a start takes depends on these files.
    unsealed_.change_side_file();
    deletions_.unlinking_failed();
    host_.sink.warn("cannot write the files beside a log", {{"error", describe(*job.error(), input.folder)}});
    return;
  }
  deletions_.unlinked(input.to_unlink);
  if (input.generation != generation_) return unsealed_.change_side_file();
  for (const auto& segment : segments_) {
    if (std::find(input.segments.begin(), input.segments.end(), segment->base()) == input.segments.end()) continue;
    const auto listed = std::find_if(input.side.segments.begin(), input.side.segments.end(),
                                     [&](const SegmentSummary& summary) { return summary.base == segment->base(); });
    if (listed == input.side.segments.end()) {
      unsealed_.change_side_file();
    } else if (listed->size == segment->size() && listed->chunks == segment->content().sums().all()) {
      // (Otherwise the active segment has grown since, or compaction replaced a closed one. It is written again.)
      segment->set_sealed(true);
    }
  }
  if (input.snapshot.has_value()) unsealed_.snapshot_written(input.snapshot->first);
  unsealed_.epochs_written(epochs_, *input.epochs, input.epochs_end);
}

}  // namespace ottla
