#include "core/storage/log/sync/log_sealer.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limits/units.h"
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
    if (!snapshot->written) input.snapshots.push_back(*snapshot);
    input.side.snapshot_offset = snapshot->offset;
    input.side.snapshot_crc = snapshot->crc;
    input.side.windows = snapshot->windows;
  }
  if (release_ != nullptr && log_.segments.find(release_->snapshot.offset) == nullptr) release_.reset();
  if (release_ != nullptr && !release_->snapshot.written && release_->snapshot.offset != input.side.snapshot_offset)
    input.snapshots.push_back(release_->snapshot);
  pending_.set_dirty(false);
  has_auxiliary_files_ = true;
  return std::make_unique<SealJob>(std::move(input));
}

bool LogSealer::completed(JobId id, Job& job) {
  if (job_ != id) return false;
  job_.reset();
  sealed(finished<SealJob>(job));
  continue_release(finished<SealJob>(job));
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
  for (const PendingSeal::Snapshot& snapshot : input.snapshots) pending_.snapshot_written(snapshot.offset);
}

bool LogSealer::save_producers_below(Offset base, Instant now) {
  if (release_ != nullptr && release_->snapshot.written) {
    const std::unique_ptr<Release> postponed = std::move(release_);
    Segment* segment = log_.segments.find(postponed->snapshot.offset);
    if (segment != nullptr && segment->base() <= base) {
      segment->snapshot_crc = postponed->snapshot.crc;
      segment->may_be_first = true;
      if (segment->base() == base) return false;
    }
  }
  if (release_ == nullptr || release_->snapshot.offset != base) {
    const ProducerState below = log_.producers().below(base);
    if (below.empty()) return false;
    // The side file has the windows of the newest snapshot, and they must reach back to this one.
    const std::optional<PendingSeal::Snapshot>& newest = pending_.snapshot();
    const bool is_pending = newest.has_value() && newest->offset == base && !newest->written;
    release_ = std::make_unique<Release>(Release{is_pending ? *newest : PendingSeal::Snapshot::of(below, base), now});
    if (!newest.has_value() || newest->offset <= base) pending_.set_snapshot(release_->snapshot);
  }
  mark_dirty();
  host_.on_seal_due(log_);
  return true;
}

// Retention has to free a full disk, so a release does not wait for a snapshot that the disk has refused. The next seal
// writes it.
void LogSealer::continue_release(const SealJob& job) {
  if (job.input().generation != log_.generation()) return;
  bool is_awaited = false;
  for (const PendingSeal::Snapshot& snapshot : job.input().snapshots) {
    is_awaited |=
        release_ != nullptr && release_->snapshot.offset == snapshot.offset && release_->snapshot.crc == snapshot.crc;
    Segment* segment = log_.segments.find(snapshot.offset);
    if (segment == nullptr || job.error().has_value()) continue;
    // A snapshot that was not taken at the roll lacks the producers whose remembered batches all lie above it. So no
    // load may start from it while the earlier segments are there.
    segment->may_be_first = segment->snapshot_crc == snapshot.crc;
    if (!segment->may_be_first) segment->snapshot_crc = 0;
  }
  Segment* first = is_awaited ? log_.segments.find(release_->snapshot.offset) : nullptr;
  if (first == nullptr || (job.error().has_value() && *job.error() != IoError::no_space)) return;
  release_->snapshot.written = !job.error().has_value();
  // A pass would fail if its first segments went away. The next round of retention releases them.
  if (log_.compaction.is_running()) return;
  const uint32_t crc_before = std::exchange(first->snapshot_crc, release_->snapshot.crc);
  const bool was_saved = std::exchange(first->may_be_first, true);
  const Offset base = first->base();
  log_.segments.release_saved(release_->requested_at);
  if (log_.segments[0].base() < base) {
    first->snapshot_crc = crc_before;
    first->may_be_first = was_saved;
  } else if (release_->snapshot.written) {
    release_.reset();
  }
}

void LogSealer::reset(PendingSeal pending) {
  pending_ = std::move(pending);
  release_.reset();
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
