#include "core/storage/log/sync/log_sealer.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limits.h"
#include "core/storage/log/log.h"
#include "core/storage/log/sync/seal_job.h"

namespace ottla {

// A seal writes five files, and only saves the next load from reading the batches. For a small log that is no gain.
// With tens of thousands of them, their seals would be most of the work of a failover and of a shutdown.
bool LogSealer::skips_seals() const {
  constexpr int64_t kUnsealedSizeMax = 256 * limits::kKiB;
  return host_.has_many_logs && !has_auxiliary_files_ && log_.segments.count() == 1 &&
         log_.segments.active().size() <= kUnsealedSizeMax && deletions_.count() == 0;
}

std::optional<JobId> LogSealer::seal(Instant now, bool all) {
  auto job = make_seal(now, all);
  if (job == nullptr) return std::nullopt;
  on_seal_started(host_.start(log_.number(), std::move(job)));
  return job_;
}

std::unique_ptr<SealJob> LogSealer::make_seal(Instant now, bool all) {
  if (log_.state() != LogState::ready || job_.has_value() || log_.compaction.is_replacing()) return nullptr;
  OTTLA_ASSERT(log_.manifest().status.intent == Intent::none);  // the side file would say that it is done
  if (all) log_.appender.release_preallocation();
  if (skips_seals()) return nullptr;
  SealJob::Input input;
  input.disk = &host_.disk;
  input.directory = log_.directory();
  input.generation = log_.generation();
  input.durable = all;
  // A log without a single append needs no files: the next startup is as quick without them.
  const bool blank = log_.log_start() == log_.log_end() && log_.segments.count() == 1 &&
                     log_.segments.active().empty() && log_.producers().empty();
  const bool closes_active = all && !blank;
  if (closes_active) {
    const uint32_t crc = pending_.take_snapshot(log_.producers(), log_.log_end());
    if (log_.segments.active().empty()) log_.segments.active().snapshot_crc = crc;
  }
  for (const auto& segment : log_.segments.all()) {
    // An unsynced segment may leave the log before it is synced.
    const bool is_due = segment == log_.segments.all().back() ? closes_active : all || !segment->is_unsynced();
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
  OTTLA_ASSERT(input.to_unlink.empty() || input.to_unlink.back() < log_.manifest().segments.front().base);
  if (input.indexes.empty() && input.to_unlink.empty() && !pending_.is_dirty()) return nullptr;
  BytesBuffer bytes;
  log_.epochs().encode(bytes);
  input.epochs = bytes.freeze();
  input.side.topic_id = log_.topic_id();
  input.side.change_count = log_.manifest().status.change_count;
  input.side.log_start = log_.durability.durable_log_start();
  input.side.synced_end = log_.durability.synced_end();
  for (const auto& segment : log_.segments.all()) {
    if (std::ranges::binary_search(input.segments, segment->base()))
      input.side.segments.push_back(segment->content().summary());
  }
  if (const auto& snapshot = pending_.snapshot(); snapshot.has_value()) {
    if (!snapshot->written) input.snapshot.emplace(snapshot->offset, snapshot->bytes);
    input.side.snapshot_offset = snapshot->offset;
    input.side.snapshot_crc = snapshot->crc;
    input.side.windows = snapshot->windows;
  }
  pending_.set_dirty(false);
  has_auxiliary_files_ = true;
  return std::make_unique<SealJob>(std::move(input));
}

bool LogSealer::completed(JobId id, Job& job) {
  if (job_ != id) return false;
  job_.reset();
  sealed(finished<SealJob>(job));
  log_.loader.advance();
  host_.notify_changed(log_);
  return true;
}

void LogSealer::sealed(const SealJob& job) {
  const SealJob::Input& input = job.input();
  deletions_.unlinked(job.unlinked_count());
  if (job.error().has_value()) {
    // The next tick tries again. Only the time that recovery takes depends on these files.
    pending_.set_dirty(true);
    return host_.sink.warn("cannot write the index and checkpoint files of a log",
                           {{"error", describe(*job.error(), input.directory)}});
  }
  if (input.generation != log_.generation()) return pending_.set_dirty(true);
  for (const auto& [base, indexes] : input.indexes) {
    // The active segment may have grown since.
    const SegmentSummary& summary = *std::ranges::lower_bound(input.side.segments, base, {}, &SegmentSummary::base);
    Segment* segment = log_.segments.find(base);
    if (segment != nullptr && segment->size() == summary.size) segment->set_sealed(true);
  }
  if (input.snapshot.has_value()) pending_.snapshot_written(input.snapshot->first);
}

uint32_t LogSealer::on_segment_closed() {
  return pending_.segment_closed(log_.segments.active().size(), log_.producers(), log_.log_end());
}

void LogSealer::delete_segment(Offset base, Instant now) {
  deletions_.add(base, now + log_.settings().file_delete_delay, host_.journal.next_frame());
}

void LogSealer::confirm_deletions() {
  if (deletions_.confirm(host_.journal.durable_frame())) host_.on_deletion_scheduled(log_, deletions_.due());
}

}  // namespace ottla
