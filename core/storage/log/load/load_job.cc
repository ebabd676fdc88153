#include "core/storage/log/load/load_job.h"

#include <algorithm>
#include <utility>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/producers.h"
#include "core/foundation/model/limits/units.h"

namespace ottla {
namespace {

template <class List>
auto find_base(List& list, Offset base) -> decltype(list.data()) {
  const auto found = std::ranges::lower_bound(list, base, {}, [](const auto& item) { return item.base; });
  return found == list.end() || found->base != base ? nullptr : &*found;
}

constexpr std::string_view kStraySuffix = ".stray";

// Copies the bytes of a segment from `position` on into a stray file.
IoResult<> copy_to_stray(Disk& disk, const std::string& path, int64_t position, int64_t size) {
  const std::string stray = path + std::string(kStraySuffix);
  OTTLA_TRY_DONE(unlink_if_exists(disk, stray));
  OTTLA_TRY(const FilePtr from, disk.open(path, Access::read));
  OTTLA_TRY(const FilePtr to, disk.create(stray));
  BytesBuffer bytes;
  for (int64_t done = 0; position + done < size; done += std::ssize(bytes)) {
    bytes.resize(static_cast<size_t>(std::min<int64_t>(size - position - done, limits::kMiB)));
    OTTLA_TRY_DONE(read_exactly(*from, position + done, {bytes.data(), bytes.size()}));
    OTTLA_TRY_DONE(to->write(done, bytes.view()));
  }
  return to->sync();
}

}  // namespace

LoadJob::LoadJob(Input input)
    : input_(std::move(input)),
      directory_{.disk = *input_.disk, .marks = *input_.marks, .name = known_.partition.text()} {
  OTTLA_ASSERT(known_.status.intent == Intent::none, directory_.name);
  OTTLA_ASSERT(is_recovery() || (!known_.needs_import() && *input_.truncate_to <= known_.end()), directory_.name);
}

Job::Step LoadJob::step() {
  const Next next = advance();
  if (!next.ok()) error_ = next.error();
  phase_ = next.ok() ? *next : Phase::over;
  if (phase_ != Phase::over) return Step::more;
  scan_.reset();
  file_.reset();
  return Step::done;
}

LoadJob::Next LoadJob::advance() {
  switch (phase_) {
    case Phase::prepare: return prepare();
    case Phase::plan:
      OTTLA_TRY_DONE(list_segments());
      OTTLA_TRY_DONE(find_files());
      OTTLA_TRY_DONE(choose_reads());
      OTTLA_TRY_DONE(load_producers());
      return Phase::read;
    case Phase::read: return read();
    case Phase::sync: return sync_tail();
    case Phase::finish: return finish();
    case Phase::over: break;
  }
  OTTLA_UNREACHABLE("a step after the last");
}

LoadJob::Next LoadJob::prepare() {
  if (!input_.unsynced.empty()) {
    OTTLA_TRY_DONE(input_.unsynced.back()->sync());
    input_.unsynced.pop_back();
    return Phase::prepare;
  }
  if (!input_.closed.paths.empty()) {
    OTTLA_TRY_DONE(std::exchange(input_.closed, {}).sync(directory_.disk));
    return Phase::prepare;
  }
  OTTLA_TRY(const bool has_lost_producers, has_lost_earlier_producers());
  if (has_lost_producers) return Failure(Damage{directory_.name + " was deleted, and its snapshot is missing"});
  if (is_recovery() || known_.status.is_new) {
    const bool is_synced = input_.is_synced || !(known_.status.is_new || known_.needs_import());
    OTTLA_TRY(known_.topic_id, identify_topic(directory_, known_.topic_id, is_synced));
  }
  OTTLA_TRY(side_file_, read_side_file(directory_, known_.topic_id));
  if (is_recovery() && side_file_.has_value()) {
    const bool is_under_repair = side_file_->repair.has_value() && !side_file_->repair->is_finished;
    if (is_under_repair && side_file_->change_count > known_.status.change_count)
      return Failure(Damage{"the repair of " + directory_.name + " was interrupted"});
    compare_with_side_file();
  }
  if (input_.earlier_producers.has_value()) {
    // A full truncation must succeed on a full disk, too. The follower then asks for the producers again.
    const IoResult<> stored = store_earlier_producers(*input_.earlier_producers);
    if (!stored.ok() && stored.error() != IoError::no_space) return Failure(stored.error());
  }
  OTTLA_TRY(files_, list_partition_directory(directory_));
  // While the log is loaded, leftovers are compaction's, which cleans up after itself.
  if (is_recovery()) OTTLA_TRY_DONE(resolve_leftovers(directory_, known_.needs_import(), files_));
  return Phase::plan;
}

// The side file is never ahead of the journal, unless somebody has put back an older journal, or none is left.
void LoadJob::compare_with_side_file() {
  LogStatus& status = known_.status;
  if (known_.topic_id.is_zero()) known_.topic_id = side_file_->topic_id;
  if (side_file_->change_count < status.change_count) return;
  if (side_file_->change_count > status.change_count && !known_.needs_import()) {
    directory_.marks.hit(Mark::journal_older_than_log);
    log_.is_journal_older = true;
    known_.begin_import(Offset(0));
    status.log_start = status.high_watermark = Offset(0);
    status.may_lack_records |= !input_.started_clean;
  }
  status.change_count = side_file_->change_count;
  status.log_start = std::max(status.log_start, side_file_->log_start);
  if (known_.needs_import()) known_.import_end = std::max(known_.import_end, side_file_->synced_end);
}

// Both files count only when the journal has the snapshot's checksum, which comes with the result of this load.
IoResult<> LoadJob::store_earlier_producers(const PendingSeal::Snapshot& snapshot) {
  if (known_.segments != std::vector{SegmentEntry::empty(snapshot.offset)}) return {};
  // The disk has refused the side file of the truncation.
  if (!side_file_.has_value() || side_file_->change_count != known_.status.change_count) return {};
  side_file_->snapshot_offset = snapshot.offset;
  side_file_->snapshot_crc = snapshot.crc;
  side_file_->windows = snapshot.windows;
  OTTLA_TRY_DONE(write_side_file(directory_, *side_file_));
  OTTLA_TRY_DONE(replace_file(directory_.disk, directory_.path(snapshot.offset, kSnapshotSuffix), snapshot.bytes));
  known_.segments.front().snapshot_crc = snapshot.crc;
  return {};
}

// The segments of the manifest come first, and then the files that follow its end.
LoadResult<> LoadJob::list_segments() {
  if (known_.needs_import()) directory_.marks.hit(Mark::imported);
  for (const SegmentEntry& entry : known_.segments) {
    if (!plan_.empty() && entry.base >= input_.truncate_to.value_or(kNoOffsetMax)) break;
    plan_.push_back({.base = entry.base, .listed = &entry, .snapshot_crc = entry.snapshot_crc});
  }
  for (const Offset base : is_recovery() ? files_.segments : std::vector<Offset>()) {
    if (known_.needs_import() || (base > known_.segments.back().base && base >= known_.end())) {
      plan_.push_back({.base = base});
    } else if (base > known_.segments.front().base && find_base(known_.segments, base) == nullptr) {
      log_.unknown_segments.push_back(base);
    }
  }
  // Retention may have deleted these. Those that are still there are needed for their producers.
  while (plan_.size() > 1 && plan_[1].base <= known_.status.log_start && !known_.needs_import() &&
         !std::ranges::binary_search(files_.segments, plan_[0].base)) {
    plan_.erase(plan_.begin());
  }
  if (!plan_.empty()) return {};
  if (known_.import_end > known_.status.log_start) {
    directory_.marks.hit(Mark::durable_batches_missing);
    return Failure(Damage{directory_.name + " has no segments, and had batches up to " +
                          std::to_string(known_.import_end.value())});
  }
  plan_.push_back({.base = known_.status.log_start});
  return {};
}

LoadResult<> LoadJob::find_files() {
  for (PlannedSegment& segment : plan_) {
    const std::string path = directory_.path(segment.base, kLogSuffix);
    const int64_t listed_size = segment.listed == nullptr ? 0 : segment.listed->size;
    if (std::ranges::binary_search(files_.segments, segment.base)) {
      OTTLA_TRY(const FileStatus status, directory_.disk.status(path));
      segment.file_size = status.size;
    } else if (listed_size == 0) {
      directory_.marks.hit(Mark::empty_segment_created);
      OTTLA_TRY_DONE(directory_.disk.create(path));
      input_.is_synced = false;
    }
    if (segment.file_size >= listed_size) continue;
    directory_.marks.hit(Mark::listed_segment_short);
    const bool exists = std::ranges::binary_search(files_.segments, segment.base);
    return Failure(Damage{path + (exists ? " is shorter than it was" : " is missing")});
  }
  return {};
}

// The journal's copies may have brought back all batches of a deleted folder. They cannot bring back the producers of
// the batches before those, and a follower asks its leader for them only if its log is empty.
IoResult<bool> LoadJob::has_lost_earlier_producers() const {
  const LogStatus& status = known_.status;
  if (!is_recovery() || !status.may_lack_records || status.is_new || known_.needs_import()) return false;
  if (known_.end() <= status.log_start || status.log_start == Offset(0)) return false;
  // A log that was imported without a topic id has never had a partition.metadata.
  if (known_.topic_id.is_zero()) return false;
  const auto found = directory_.disk.status(directory_.path(kPartitionMetadataFile));
  if (found.ok() || found.error() != IoError::not_found) return false;
  // The journal writes only segments. If the log's very first one is among them, it has all producers.
  OTTLA_TRY(const PartitionFiles files, list_partition_directory(directory_));
  return !files.has_auxiliary_files && !std::ranges::binary_search(files.segments, Offset(0));
}

IoResult<> LoadJob::choose_reads() {
  const std::vector<SegmentSummary>& summaries =
      is_recovery() && side_file_.has_value() ? side_file_->segments : input_.summaries;
  for (PlannedSegment& segment : plan_) {
    const SegmentSummary* summary = segment.listed == nullptr ? nullptr : find_base(summaries, segment.base);
    if (summary == nullptr) continue;
    if (summary->size != segment.listed->size || summary->end != segment.listed->end ||
        ChunkChecksums::of(summary->chunks).crc() != segment.listed->crc) {
      directory_.marks.hit(Mark::side_file_stale);
      continue;
    }
    segment.summary = summary;
    const bool may_continue = is_recovery() && segment.listed == &known_.segments.back();
    if (may_continue && (!input_.is_synced || segment.file_size > summary->size || &segment != &plan_.back())) continue;
    if (&segment == &plan_.back()) {
      // The active segment keeps growing, so it needs its indexes in memory.
      if (!is_recovery()) continue;
      OTTLA_TRY(active_indexes_, read_indexes(directory_.disk, directory_.marks, directory_.name, *summary));
      segment.reads = active_indexes_ == nullptr;
    } else if (is_recovery() && summary->aborted_index.size > 0) {
      // Its transactions may begin in earlier segments, so a later read of this one alone could not rebuild the index.
      OTTLA_TRY(const auto aborted, read_aborted_index(directory_.disk, directory_.marks, directory_.name, *summary));
      segment.reads = !aborted.has_value();
    } else {
      segment.reads = false;
    }
  }
  return {};
}

// Producer state starts from the newest valid snapshot that lies before all segments to be read, or else from the first
// batch. All segments behind it are read.
IoResult<> LoadJob::load_producers() {
  log_.producers = ProducerState(input_.settings->producers_max);
  for (PlannedSegment& segment : plan_) {
    // An import has no checksums of snapshots. It trusts those of what was durable, as Kafka does.
    if (!known_.needs_import() || segment.base > std::max(known_.import_end, plan_.front().base)) break;
    OTTLA_TRY(const auto bytes, read_if_readable(directory_.disk, directory_.path(segment.base, kSnapshotSuffix),
                                                 limits::kProducerSnapshotSizeMax));
    if (bytes.has_value()) segment.snapshot_crc = crc32c(*bytes);
  }
  auto first = std::ranges::find(plan_, true, &PlannedSegment::reads);
  bool is_loaded = false;
  if (first == plan_.end()) {
    // The side file has matched the batches of the last segment, so its snapshot at their end belongs to them.
    const SegmentEntry& last = *(--first)->listed;
    if (last.size > 0 && side_file_->snapshot_offset == last.end) {
      OTTLA_TRY(is_loaded, load_snapshot(last.end, side_file_->snapshot_crc));
    }
  }
  for (; !is_loaded; --first) {
    OTTLA_TRY(is_loaded, load_snapshot(first->base, first->snapshot_crc));
    if (!is_loaded) first->snapshot_crc = 0;
    if (first == plan_.begin()) break;
  }
  const Offset from = loaded_snapshot_.value_or(plan_.front().base);
  if (!is_loaded && from > Offset(0)) directory_.marks.hit(Mark::snapshot_missing);
  log_.producers.set_map_end(from);
  restore_windows();
  for (PlannedSegment& segment : plan_) segment.reads = segment.reads || segment.listed->end > from;
  return {};
}

IoResult<bool> LoadJob::load_snapshot(Offset offset, uint32_t crc) {
  if (crc == 0) return false;
  OTTLA_TRY(const auto bytes, read_if_readable(directory_.disk, directory_.path(offset, kSnapshotSuffix),
                                               limits::kProducerSnapshotSizeMax));
  if (!bytes.has_value()) return false;
  auto state = ProducerState::decode_snapshot(offset, *bytes, input_.settings->producers_max);
  if (!state.ok() || crc32c(*bytes) != crc) {
    directory_.marks.hit(Mark::snapshot_damaged);
    return false;
  }
  log_.producers = std::move(*state);
  loaded_snapshot_ = offset;
  return true;
}

// A snapshot has one batch of each producer. The side file has the earlier ones, but only of the snapshot that it was
// written with. A replay from an older snapshot takes what these windows have below it.
void LoadJob::restore_windows() {
  if (!side_file_.has_value() || side_file_->change_count != known_.status.change_count) return;
  if (side_file_->snapshot_offset >= log_.producers.map_end())
    (void)log_.producers.restore_windows(side_file_->windows);
}

LoadJob::Next LoadJob::read() {
  if (has_ended_ || log_.segments.size() == plan_.size()) return Phase::finish;
  PlannedSegment& segment = plan_[log_.segments.size()];
  if (!segment.reads) {
    log_.segments.push_back({.content = SegmentContent(*segment.summary), .sealed = true});
    if (&segment == &plan_.back()) log_.segments.back().content.set_indexes(std::move(active_indexes_));
    log_.unread.push_back(true);
    return Phase::read;
  }
  if (!scan_.has_value()) OTTLA_TRY_DONE(begin_scan(segment));
  OTTLA_TRY(const bool more, scan_->step());
  return more ? Phase::read : end_scan(segment);
}

// The next side file must have the windows of the newest snapshot, because the next load starts there.
void LoadJob::take_snapshot(PlannedSegment& segment) {
  const bool has_file =
      !known_.needs_import() && segment.snapshot_crc != 0 && std::ranges::binary_search(files_.snapshots, segment.base);
  // Without a snapshot at the last segment, the next recovery would read those before it again.
  if (has_file ? loaded_snapshot_ == segment.base : &segment != &plan_.back() || plan_.size() == 1) return;
  restore_windows();
  log_.snapshot = PendingSeal::Snapshot::of(log_.producers, segment.base);
  if (has_file)
    log_.snapshot = {
        .offset = segment.base, .crc = segment.snapshot_crc, .windows = log_.snapshot->windows, .written = true};
  segment.snapshot_crc = log_.snapshot->crc;
}

IoResult<> LoadJob::begin_scan(PlannedSegment& segment) {
  const bool is_last = &segment == &plan_.back();
  take_snapshot(segment);
  OTTLA_TRY(file_, directory_.disk.open(directory_.path(segment.base, kLogSuffix), Access::read_write));
  // The segments before the tail may not have been read.
  if (segment.base >= known_.end()) last_epoch_ = std::max(last_epoch_, known_.epochs.at(known_.end() - 1));
  SegmentScan::Bounds bounds{.offset_max = is_last ? input_.truncate_to.value_or(kNoOffsetMax) : (&segment + 1)->base,
                             .epoch_min = last_epoch_,
                             .index_interval = input_.settings->index_interval};
  if (segment.listed != nullptr && !(is_recovery() && segment.listed == &known_.segments.back()))
    bounds.size_max = segment.listed->size;
  scan_.emplace(file_, segment.base, bounds, static_cast<SegmentScan::Visitor*>(this));
  has_matched_ = segment.listed == nullptr;
  return {};
}

void LoadJob::compare_with_manifest(const SegmentContent& content) {
  const SegmentEntry* listed = plan_[log_.segments.size()].listed;
  if (!has_matched_ && content.size() == listed->size)
    has_matched_ = content.end() == listed->end && content.checksums().crc() == listed->crc;
}

void LoadJob::visit(const BatchView& batch, SegmentContent& content) {
  compare_with_manifest(content);
  replay_.visit(batch, content);
  if (!has_matched_ || batch.leader_epoch() < LeaderEpoch(0)) return;
  // The manifest has the epochs of what it lists. Its last one may have begun without a batch, and counts no more.
  if (batch.leader_epoch() < known_.epochs.latest()) known_.epochs.truncate_end(known_.end());
  const bool is_first =
      known_.epochs.empty() && log_.segments.empty() && content.empty();  // as in LogSegments::add_batch()
  known_.epochs.assign(batch.leader_epoch(), is_first ? content.base() : batch.base_offset());
}

// A batch whose offset is damaged could pass for the first one to remove. So the chunks up to the one that holds the
// truncation must have their checksums.
IoResult<bool> LoadJob::matches_summary(const SegmentContent& content) {
  const SegmentSummary* summary = plan_.back().summary;
  if (summary == nullptr) return false;
  const ChunkChecksums written = ChunkChecksums::of(summary->chunks);
  const auto chunk = written.chunk_at(content.size());
  if (!chunk.has_value()) return false;
  BytesBuffer rest;
  rest.resize(static_cast<size_t>(chunk->end - content.size()));
  OTTLA_TRY_DONE(read_exactly(*file_, content.size(), {rest.data(), rest.size()}));
  ChunkChecksums found = content.checksums();
  found.append_bytes(rest.view());
  const std::vector<ChunkChecksum> chunks = found.all();
  return chunks.size() <= summary->chunks.size() && std::equal(chunks.begin(), chunks.end(), summary->chunks.begin());
}

// The segment that was just read lies below the log start, and does not reach the next one. A power cut may have torn
// it, or have brought back only some of the deleted ones. The log begins after it, and what was replayed is outdated.
void LoadJob::skip_deleted_segments() {
  plan_.erase(plan_.begin(), plan_.begin() + std::ssize(log_.segments) + 1);
  scan_.reset();
  file_.reset();
  log_.segments.clear();
  log_.unread.clear();
  log_.snapshot.reset();
  loaded_snapshot_.reset();
  log_.producers = ProducerState(input_.settings->producers_max);
  log_.producers.set_map_end(plan_.front().base);
}

LoadJob::Next LoadJob::end_scan(const PlannedSegment& segment) {
  const SegmentContent& content = scan_->content();
  const PlannedSegment* next = &segment == &plan_.back() ? nullptr : &segment + 1;
  compare_with_manifest(content);
  if (next != nullptr && next->listed == nullptr && next->base <= known_.status.log_start && !known_.needs_import() &&
      (!has_matched_ || content.end() != next->base)) {
    skip_deleted_segments();
    return Phase::read;
  }
  const bool is_truncated = !is_recovery() && next == nullptr;
  if (is_truncated && !has_matched_ && scan_->stop() == SegmentScan::Stop::bound) {
    OTTLA_TRY(has_matched_, matches_summary(content));
  }
  SegmentEnding ending{.stop = is_truncated ? SegmentScan::Stop::end : scan_->stop(),
                       .is_import = known_.needs_import(),
                       .differs = !has_matched_,
                       .is_last = next == nullptr};
  ending.was_durable = ending.is_import && content.end() < known_.import_end;
  if (next != nullptr) {
    ending.reaches_next = next->listed != nullptr || content.end() == next->base;
    // An older journal lists less than was durable. The side file may know better.
    if (is_recovery() && side_file_.has_value() && side_file_->change_count == known_.status.change_count)
      ending.was_durable |= content.end() < side_file_->synced_end;
    const bool was_whole = input_.started_clean && !known_.status.may_lack_records;
    // Kafka's compaction does not keep the last batch of a segment. Its directories have no side file.
    const bool is_kafkas =
        (next->base <= known_.import_end || was_whole) && (input_.settings->compacts || !side_file_.has_value());
    const bool has_jumped = content.empty() && next->base - segment.base > INT32_MAX / 2;
    ending.may_skip = has_jumped || (ending.is_import && (is_kafkas || next->base <= known_.status.log_start));
  }
  const RecoveryCase& found = find_recovery_case(ending);
  directory_.marks.hit(found.mark);
  if (found.action == RecoveryAction::quarantine) {
    return Failure(Damage{directory_.path(segment.base, kLogSuffix) + " at " + std::to_string(content.size()) + ": " +
                          std::string(found.text)});
  }
  has_ended_ = found.action == RecoveryAction::end_log;
  has_wrong_batch_ = found.may_lack_records;
  known_.status.may_lack_records |= has_wrong_batch_;
  log_.truncation_reason = found.text;
  last_epoch_ = scan_->last_epoch();
  log_.segments.push_back({.content = scan_->take_content(), .verified = true});
  log_.unread.push_back(false);
  scan_.reset();
  // A killed process leaves bytes in the page cache that no sync has covered. If their write-back has failed, no sync
  // reports that any more. So a persisted log, whose tail is short, writes it again. Any other one does if a sync may have failed.
  const int64_t size = log_.segments.back().content.size();
  const int64_t listed_size = segment.listed == nullptr ? 0 : segment.listed->size;
  const bool rewrites = input_.settings->persisted || known_.status.may_lack_records;
  rewritten_end_ = rewrites && !known_.needs_import() ? listed_size : size;
  const bool may_have_tail = is_recovery() && (next == nullptr || next->listed == nullptr);
  if (may_have_tail && (!input_.is_synced || rewritten_end_ < size)) return Phase::sync;
  file_.reset();
  return Phase::read;
}

LoadJob::Next LoadJob::sync_tail() {
  BytesBuffer bytes;
  bytes.resize(
      static_cast<size_t>(std::min<int64_t>(log_.segments.back().content.size() - rewritten_end_, limits::kMiB)));
  if (bytes.empty()) {
    OTTLA_TRY_DONE(std::exchange(file_, nullptr)->sync());
    return Phase::read;
  }
  OTTLA_TRY_DONE(read_exactly(*file_, rewritten_end_, {bytes.data(), bytes.size()}));
  OTTLA_TRY_DONE(file_->write(rewritten_end_, bytes.view()));
  rewritten_end_ += std::ssize(bytes);
  return Phase::sync;
}

LoadJob::Next LoadJob::finish() {
  const size_t count = log_.segments.size();
  const SegmentContent& last = log_.segments.back().content;
  const Offset end = last.end();
  OTTLA_ASSERT(!is_recovery() || known_.needs_import() || end >= known_.end(), end, known_.end());
  OTTLA_ASSERT(end <= input_.truncate_to.value_or(end) || last.empty(), end);
  log_.truncated_size = plan_[count - 1].file_size - last.size();
  for (size_t index = count; index < plan_.size(); ++index) log_.truncated_size += plan_[index].file_size;
  log_.truncated_segment_count = plan_.size() - count;
  log_.needs_truncation = !is_recovery() || log_.truncated_size > 0 || count < plan_.size();
  log_.has_auxiliary_files = files_.has_auxiliary_files;
  log_.producers.set_map_end(end);
  restore_windows();

  LogManifest& manifest = log_.manifest = known_;
  manifest.segments.clear();
  for (size_t index = 0; index < count; ++index) {
    log_.segments[index].snapshot_crc = plan_[index].snapshot_crc;
    manifest.segments.push_back(log_.segments[index].content.entry(plan_[index].snapshot_crc));
  }
  manifest.import_end = Offset(0);
  manifest.copies.clear();
  LogStatus& status = manifest.status;
  status.log_start = std::max(status.log_start, plan_.front().base);
  status.high_watermark = std::min(status.high_watermark, end);  // other records may take the place of those above
  if (known_.needs_import() || end < status.compacted_end) status.compacted_end = Offset(0);
  status.retries_start = known_.needs_import() ? Offset(0) : std::min(status.retries_start, end);
  status.is_new = false;
  manifest.epochs.truncate_end(log_.needs_truncation ? end : end + 1);
  manifest.epochs.truncate_start(status.log_start);

  const bool is_side_file_valid = side_file_.has_value() && side_file_->change_count == status.change_count;
  // Only a journal that is older than the side file lets a recovery end below it.
  if (is_side_file_valid && is_recovery() && end < side_file_->synced_end) status.may_lack_records = true;
  log_.is_side_file_current = is_side_file_valid && std::ranges::count(log_.unread, false) == 0;
  // The next side file keeps these windows for the snapshot that was loaded, which may be an older one than theirs.
  if (is_side_file_valid && !log_.snapshot.has_value() && loaded_snapshot_.has_value() &&
      *loaded_snapshot_ <= std::min(side_file_->snapshot_offset, end)) {
    const Offset at = *loaded_snapshot_;
    const SegmentEntry* entry = find_base(manifest.segments, at);
    const uint32_t crc = entry != nullptr ? entry->snapshot_crc : side_file_->snapshot_crc;
    const bool is_theirs = at == side_file_->snapshot_offset && side_file_->snapshot_crc != 0;
    if (is_theirs ? crc == side_file_->snapshot_crc : entry != nullptr && crc != 0)
      log_.snapshot = {.offset = at, .crc = crc, .windows = side_file_->windows, .written = true};
  }

  // No record says that the bytes behind an import's end were never durable, so they stay for an operator to inspect.
  if (known_.needs_import() && has_wrong_batch_) {
    const std::string path = directory_.path(last.base(), kLogSuffix);
    OTTLA_TRY_DONE(copy_to_stray(directory_.disk, path, last.size(), plan_[count - 1].file_size));
    input_.is_synced = false;
  }
  for (size_t index = plan_.size(); known_.needs_import() && index-- > count;) {
    const std::string path = directory_.path(plan_[index].base, kLogSuffix);
    OTTLA_TRY_DONE(directory_.disk.rename(path, path + std::string(kStraySuffix)));
    status.may_lack_records = true;
    input_.is_synced = false;
  }
  if (is_recovery()) OTTLA_TRY_DONE(unlink_obsolete_files());
  // Names, too, may be in the page cache alone.
  if (!input_.is_synced) OTTLA_TRY_DONE(directory_.sync());
  if (!input_.is_synced && (known_.status.is_new || known_.needs_import()))
    OTTLA_TRY_DONE(directory_.disk.sync_directory(""));
  return Phase::over;
}

// These are segments that a record has released, and snapshots that no load can use.
IoResult<> LoadJob::unlink_obsolete_files() {
  for (const Offset base : files_.segments) {
    if (base >= plan_.front().base) break;
    directory_.marks.hit(Mark::released_segment_removed);
    OTTLA_TRY_DONE(unlink_segment(directory_.disk, directory_.name, base));
  }
  for (const Offset at : files_.snapshots) {
    const bool is_ahead = at > log_.manifest.end();
    const bool is_usable = at == loaded_snapshot_ || find_base(log_.manifest.segments, at) != nullptr;
    if (!is_ahead && (is_usable || known_.needs_import())) continue;
    if (is_ahead) directory_.marks.hit(Mark::snapshot_ahead);
    input_.is_synced &= !is_ahead;
    OTTLA_TRY_DONE(unlink_if_exists(directory_.disk, directory_.path(at, kSnapshotSuffix)));
  }
  return {};
}

}  // namespace ottla
