// The sealing of a Log: the input of a SealJob, and what its result means.
#include <algorithm>
#include <utility>

#include "core/foundation/model/limits.h"
#include "core/storage/log/log.h"
#include "core/storage/log/sync/seal_job.h"

namespace ottla {

// A seal writes five files, and only saves the next load from reading the batches. For a small log that is no gain.
// With tens of thousands of them, their seals would be most of the work of a failover and of a shutdown.
bool Log::skips_seals() const {
  constexpr int64_t kUnsealedSizeMax = 256 * limits::kKiB;
  return host_.has_many_logs && !has_auxiliary_files_ && segments_.size() == 1 && active().size() <= kUnsealedSizeMax &&
         deletions_.count() == 0;
}

std::optional<JobId> Log::seal(Instant now, bool all) {
  auto job = make_seal(now, all);
  if (job == nullptr) return std::nullopt;
  on_seal_started(host_.start(number_, std::move(job)));
  return seal_job_;
}

std::unique_ptr<SealJob> Log::make_seal(Instant now, bool all) {
  if (state_ != LogState::ready || seal_job_.has_value() || is_replacing()) return nullptr;
  OTTLA_ASSERT(manifest_.status.intent == Intent::none);  // the side file would say that it is done
  if (all) release_preallocation();
  if (skips_seals()) return nullptr;
  SealJob::Input input;
  input.disk = &host_.disk;
  input.directory = directory();
  input.generation = generation_;
  input.durable = all;
  // A log without a single append needs no files: the next startup is as quick without them.
  const bool blank = log_start_ == log_end_ && segments_.size() == 1 && active().empty() && producers_.empty();
  const bool closes_active = all && !blank;
  if (closes_active) {
    const uint32_t crc = pending_seal_.take_snapshot(producers_, log_end_);
    if (active().empty()) active_segment().snapshot_crc = crc;
  }
  for (const auto& segment : segments_) {
    // An unsynced segment may leave the log before it is synced.
    const bool is_due = segment == segments_.back() ? closes_active : all || !segment->is_unsynced();
    if (!segment->sealed() && !is_due) continue;
    SegmentContent& content = segment->content();
    if (!segment->sealed()) {
      OTTLA_ASSERT(content.indexes() != nullptr);
      content.complete_time_index();
      EncodedIndexes encoded = EncodedIndexes::of(*content.indexes());
      content.set_file_checksums(EncodedIndexes::sum(encoded.index), EncodedIndexes::sum(encoded.time_index),
                                 EncodedIndexes::sum(encoded.aborted_index));
      input.indexes.emplace_back(segment->base(), std::move(encoded));
    }
    input.segments.push_back(segment->base());
  }
  input.to_unlink = deletions_.due_at(all ? Instant::never() : now);
  OTTLA_ASSERT(input.to_unlink.empty() || input.to_unlink.back() < manifest_.segments.front().base);
  if (input.indexes.empty() && input.to_unlink.empty() && !pending_seal_.is_dirty()) return nullptr;
  BytesBuffer bytes;
  epochs_.encode(bytes);
  input.epochs = bytes.freeze();
  input.side.topic_id = topic_id();
  input.side.change_count = manifest_.status.change_count;
  input.side.log_start = durable_log_start();
  input.side.synced_end = synced_end();
  for (const auto& segment : segments_) {
    if (std::ranges::binary_search(input.segments, segment->base()))
      input.side.segments.push_back(segment->content().summary());
  }
  if (const auto& snapshot = pending_seal_.snapshot(); snapshot.has_value()) {
    if (!snapshot->written) input.snapshot.emplace(snapshot->offset, snapshot->bytes);
    input.side.snapshot_offset = snapshot->offset;
    input.side.snapshot_crc = snapshot->crc;
    input.side.windows = snapshot->windows;
  }
  pending_seal_.set_dirty(false);
  has_auxiliary_files_ = true;
  return std::make_unique<SealJob>(std::move(input));
}

void Log::sealed(const SealJob& job) {
  const SealJob::Input& input = job.input();
  deletions_.unlinked(job.unlinked_count());
  if (job.error().has_value()) {
    // The next tick tries again. Only the time that recovery takes depends on these files.
    pending_seal_.set_dirty(true);
    return host_.sink.warn("cannot write the index and checkpoint files of a log",
                           {{"error", describe(*job.error(), input.directory)}});
  }
  if (input.generation != generation_) return pending_seal_.set_dirty(true);
  for (const auto& [base, indexes] : input.indexes) {
    // The active segment may have grown since.
    const SegmentSummary& summary = *std::ranges::lower_bound(input.side.segments, base, {}, &SegmentSummary::base);
    Segment* segment = find_segment(base);
    if (segment != nullptr && segment->size() == summary.size) segment->set_sealed(true);
  }
  if (input.snapshot.has_value()) pending_seal_.snapshot_written(input.snapshot->first);
}

}  // namespace ottla
