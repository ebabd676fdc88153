#include "core/storage/log/log.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits.h"
#include "core/foundation/model/node_event.h"
#include "core/storage/log/load/load_job.h"

namespace ottla {

std::string_view text(LogState state) {
  switch (state) {
    case LogState::dormant: return "dormant";
    case LogState::loading: return "loading";
    case LogState::ready: return "ready";
    case LogState::quarantined: return "quarantined";
    case LogState::offline: return "offline";
  }
  OTTLA_UNREACHABLE("a state without a text");
}

Log::Log(LogHost& host, LogNumber number, LogManifest manifest, LogSettingsPtr settings)
    : host_(host),
      number_(number),
      manifest_(std::move(manifest)),
      is_metadata_log_(partition().topic == kMetadataTopic),
      settings_(std::move(settings)),
      log_start_(manifest_.status.log_start),
      log_end_(std::max(log_start_, manifest_.end())),
      high_watermark_(manifest_.status.high_watermark),
      producers_(settings_->producers_max),
      is_exact_(std::exchange(manifest_.status.is_closed, false)),
      sync_{.end = manifest_.end(), .log_start = log_start_} {
  ++host_.log_count;
  sync_.batches.charge_to(host_.unsynced_memory);
  load_.needs_redo = !manifest_.copies.empty();
  load_.repeats_intent = manifest_.status.intent != Intent::none;
}

Log::~Log() {
  --host_.log_count;
  host_.producers.count -= counted_producers_;
  if (has_failed()) --host_.failed_log_count;
  if (compaction_cancelled_ != nullptr) compaction_cancelled_->store(true);
}

// Nothing is synced here. Until a sync has covered the names, recovery makes the directory again if it is missing.
LogResult<std::unique_ptr<Log>> Log::create(LogHost& host, LogNumber number, TopicPartition partition, TopicId topic_id,
                                            LogSettingsPtr settings, Offset start) {
  LogManifest manifest;
  manifest.id = host.journal.next_id();
  manifest.partition = std::move(partition);
  manifest.topic_id = topic_id;
  manifest.status.log_start = start;
  manifest.status.is_new = true;
  manifest.segments = {SegmentEntry::empty(start)};
  auto log = std::make_unique<Log>(host, number, std::move(manifest), std::move(settings));
  const std::string directory = log->directory();
  if (const auto made = host.disk.make_directory(directory); !made.ok()) return Failure(LogError(made.error()));
  const std::string metadata = directory + "/" + std::string(kPartitionMetadataFile);
  const auto make_files = [&]() -> LogResult<> {
    const auto file = host.files.create(metadata);
    if (!file.ok()) return Failure(LogError(file.error()));
    BytesBuffer bytes;
    encode_partition_metadata(topic_id, bytes);
    if (const auto written = (*file)->write(0, bytes.view()); !written.ok()) return Failure(LogError(written.error()));
    log->producers_.set_map_end(start);
    log->state_ = LogState::ready;
    return log->begin_segment(start);
  };
  if (const auto made = make_files(); !made.ok()) {
    // If the files stayed, the next attempt would find the name taken. If they cannot be removed now, the next startup
    // finds them.
    (void)host.disk.unlink(metadata).ok();
    (void)host.disk.remove_directory(directory).ok();
    return Failure(made.error());
  }
  log->append_manifest(RecordKind::create);
  return log;
}

void Log::set_settings(LogSettingsPtr settings) {
  const bool was_persisted = settings_->persisted;
  settings_ = std::move(settings);
  if (settings_->persisted == was_persisted) return;
  if (dirty()) host_.on_dirty(*this);
  if (!settings_->persisted) return;
  // Memory did not keep what was appended before: until that is synced, the journal cannot copy it, and a failed sync
  // cannot be repaired. (After a failed sync memory has all of it.)
  if (!load_.rewrites && !segments_.empty() && log_end_ > synced_end()) sync_.batches.forget(log_end_);
  request_round();
}

// Only an older journal, or the checkpoint of an earlier format, describes another topic that had this name.
void Log::expect_topic(const TopicId& topic_id) {
  if (state_ != LogState::dormant || manifest_.topic_id == topic_id) return;
  if (!manifest_.topic_id.is_zero()) {
    manifest_.status = {
        .log_start = {}, .high_watermark = {}, .replaced = {}, .may_lack_records = !host_.started_clean};
    manifest_.begin_import(Offset(0));
    manifest_.copies.clear();
    log_start_ = log_end_ = high_watermark_ = sync_.end = sync_.log_start = Offset(0);
    is_exact_ = load_.needs_redo = load_.repeats_intent = false;
  }
  manifest_.topic_id = topic_id;
}

LogResult<> Log::check_ready() const {
  switch (state_) {
    case LogState::ready: return {};
    case LogState::quarantined: return Failure(LogError::quarantined);
    case LogState::offline: return Failure(LogError::offline);
    default: return Failure(LogError::not_ready);
  }
}

LogResult<> Log::check_open() const {
  if (host_.closing) return Failure(LogError::not_ready);
  return check_ready();
}

// The ends are ordered as: durable, listed in the manifest, written. This takes constant time.
void Log::assert_invariants() const {
  OTTLA_ASSERT(state_ == LogState::ready && !segments_.empty() && !manifest_.needs_import(), text(state_));
  OTTLA_ASSERT(manifest_.status.intent != Intent::truncate);
  OTTLA_ASSERT(manifest_.status.intent == Intent::none || is_replacing());
  OTTLA_ASSERT(sync_.log_start <= manifest_.status.log_start, sync_.log_start, manifest_.status.log_start);
  OTTLA_ASSERT(manifest_.status.log_start == log_start_, manifest_.status.log_start, log_start_);
  OTTLA_ASSERT(segment(0).base() <= log_start_ && log_start_ <= log_end_, segment(0).base(), log_start_, log_end_);
  OTTLA_ASSERT(sync_.end <= manifest_.end() && manifest_.end() <= log_end_, sync_.end, manifest_.end(), log_end_);
  OTTLA_ASSERT(active().end() == log_end_ && producers_.map_end() == log_end_, active().end(), producers_.map_end());
  OTTLA_ASSERT(manifest_.segments.front().base == segment(0).base(), manifest_.segments.front().base);
  OTTLA_ASSERT(manifest_.segments.back().base <= active().base(), manifest_.segments.back().base, active().base());
  OTTLA_ASSERT(manifest_.copies.empty() || dirty() || syncing());  // a sync will free them
}

void Log::set_state(LogState state) {
  if (has_failed()) --host_.failed_log_count;
  OTTLA_ASSERT(!has_failed() || state == LogState::offline, text(state_), text(state));
  state_ = state;
  if (state == LogState::ready) assert_invariants();
  if (has_failed()) ++host_.failed_log_count;
  host_.notify_changed(*this);
}

// A persisted log acknowledges only what is synced. But it may have been a replicated one a moment ago.
bool Log::has_failed_unsynced() const {
  return has_failed() && log_end_ > manifest_.end() && (!settings_->persisted || !sync_.batches.complete());
}

void Log::go_offline(std::string what) {
  if (state_ == LogState::offline) return;
  ++host_.io_error_count;
  report_event(host_.sink, NodeEvent::log_offline, {{"partition", directory()}, {"reason", what}});
  enter_failed_state(LogState::offline, std::move(what));
  if (has_failed_unsynced()) {
    // The kernel may drop those records. Without a reboot, the next start would have no reason to suspect that.
    JournalRecord& record = begin_record(RecordKind::status);
    record.status.may_lack_records = true;
    append_record(record, Urgency::soon);
  }
  advance();
}

void Log::quarantine(std::string what) {
  if (has_failed()) return;
  report_event(host_.sink, NodeEvent::log_quarantined, {{"partition", directory()}, {"reason", what}});
  enter_failed_state(LogState::quarantined, std::move(what));
  advance();
}

void Log::fail_with_disk() {
  enter_failed_state(LogState::offline, "its disk has failed");
  load_.needs_redo = false;
}

// A planned truncation is dropped: it would make the log ready again, with batches below its end that the disk never
// got. An intent stays in the journal, and the next start repeats it.
void Log::enter_failed_state(LogState state, std::string why) {
  failure_reason_ = std::move(why);
  ++generation_;
  replacements_.clear();
  load_.result.reset();
  load_.needs_redo = !manifest_.copies.empty();
  // No more syncs will be started, so no file has to stay open to receive a write-back error.
  sync_.bytes_dirty = sync_.names_dirty = false;
  for (const auto& segment : segments_) {
    segment->file.close();
    segment->dirty = segment->syncing = false;
  }
  set_state(state);
}

LogResult<> Log::begin_epoch(LeaderEpoch epoch) {
  OTTLA_TRY_DONE(check_open());
  if (epoch < epochs_.latest()) return Failure(LogError::epoch_too_old);
  if (epochs_.lines().size() == limits::kLeaderEpochsMax) report_limit(host_.sink, Limit::leader_epochs, directory());
  if (epochs_.assign(epoch, log_end_)) pending_seal_.set_dirty(true);
  return {};
}

Offset Log::last_stable_offset(Offset high_watermark) const {
  const std::optional<Offset> unstable = producers_.first_unstable_offset(high_watermark);
  // A transaction may have begun below a log start that was raised since.
  return unstable.has_value() ? std::min(std::max(*unstable, log_start_), high_watermark) : high_watermark;
}

void Log::expire_producers(Timestamp now) {
  if (state_ != LogState::ready) return;
  ProducerState::AddedAge added;
  if (record_ages() != nullptr) {
    added = [this](std::optional<Offset> data, Timestamp stamped) {
      return data.has_value() ? added_age(*data) : host_.time_advances->added_since(stamped);
    };
  }
  for (size_t left = producers_.expire(now, settings_->producer_expiration, added); left > 0; --left) {
    host_.marks.hit(Mark::producer_expired);
  }
  count_producers();
}

void Log::limit_producers(Instant now) {
  if (state_ != LogState::ready || producers_.empty()) return;
  raise_retries_start(recent_ends_.advance(manifest_.status.retries_start, log_end_, now, host_.producers));
}

void Log::adopt_retries_start(Offset of_leader) {
  if (state_ == LogState::ready && of_leader > manifest_.status.retries_start)
    raise_retries_start(std::min(of_leader, log_end_));
}

void Log::raise_retries_start(Offset start) {
  if (start > manifest_.status.retries_start) {
    // A recovery reads the forgotten producers again, and must know that it may forget them at once.
    JournalRecord& record = begin_record(RecordKind::status);
    record.status.retries_start = start;
    append_record(record, Urgency::later);
  }
  forget_excess_producers();
}

void Log::forget_excess_producers() {
  count_producers();
  if (!host_.producers.is_scarce()) return;
  producers_.forget_below(manifest_.status.retries_start, host_.producers.equal_part(host_.log_count));
  count_producers();
}

void Log::count_producers() {
  host_.producers.count += producers_.count() - std::exchange(counted_producers_, producers_.count());
}

// --- Segments: lookup, and deletion by retention

int64_t Log::size() const {
  int64_t total = 0;
  for (const auto& segment : segments_) total += segment->size();
  if (!segments_.empty()) return total;
  for (const SegmentEntry& entry : manifest_.segments) total += entry.size;
  return total;
}

std::optional<OldestSegment> Log::oldest_segment() const {
  if (!ends_known()) return std::nullopt;
  const auto entry = [&](size_t index) {
    return segments_.empty() ? manifest_.segments[index] : segments_[index]->entry();
  };
  const size_t count = segments_.empty() ? manifest_.segments.size() : segments_.size();
  const SegmentEntry oldest = entry(0);
  return OldestSegment{
      .end = count > 1 ? entry(1).base : log_end_, .size = oldest.size, .largest_timestamp = oldest.largest_timestamp};
}

Duration Log::added_age(Offset offset) const {
  const RecordAges* ages = record_ages();
  if (ages == nullptr) return {};
  if (epochs_.empty()) return state_ == LogState::dormant ? ages->at({}) : Duration();
  return ages->at({std::max(epochs_.at(offset), epochs_.lines().front().epoch), offset});
}

size_t Log::segment_at(Offset offset) const {
  const auto after = std::upper_bound(segments_.begin(), segments_.end(), offset,
                                      [](Offset at, const auto& segment) { return at < segment->base(); });
  if (after == segments_.begin()) return 0;
  const auto found = std::prev(after);
  // Compaction leaves gaps: above the last batch of a segment, the next segment holds the offset.
  const auto index = static_cast<size_t>(found - segments_.begin());
  return (*found)->end() > offset ? index : index + 1;
}

Segment* Log::find_segment(Offset base) {
  const auto found = std::ranges::lower_bound(segments_, base, {}, &Segment::base);
  return found == segments_.end() || (*found)->base() != base ? nullptr : found->get();
}

IoResult<FilePtr> Log::open_segment(size_t index) {
  Segment& segment = *segments_[index];
  return host_.files.use(segment.file, Access::read, [&] { return path_of(segment); });
}

LogResult<> Log::raise_log_start(Offset start) {
  if (start > log_end_) return Failure(LogError::offset_out_of_range);
  if (start <= log_start_) return {};
  OTTLA_TRY_DONE(check_open());
  log_start_ = start;
  if (epochs_.truncate_start(start)) pending_seal_.set_dirty(true);
  producers_.truncate_start(start);
  append_record(begin_record(RecordKind::status), Urgency::now);
  assert_invariants();
  return {};
}

// A log that is not persisted releases a segment even if it was never synced: syncs are most of what such a log costs
// under load.
size_t Log::release_below_log_start(Instant now) {
  if (!check_open().ok() || is_replacing()) return 0;
  size_t count = 0;
  // The active segment always stays: it determines the log end offset.
  for (; count + 1 < segments_.size() && segments_[count + 1]->base() <= log_start_; ++count) {
    const Segment& segment = *segments_[count];
    if (segment.syncing || (settings_->persisted && segment.end() > synced_end())) break;
    if (segment.dirty) host_.marks.hit(Mark::released_unsynced);
    deletions_.add(segment.base(), now + settings_->file_delete_delay, host_.journal.next_frame());
  }
  if (count == 0) return 0;
  segments_.erase(segments_.begin(), segments_.begin() + static_cast<ptrdiff_t>(count));
  JournalRecord& record = begin_record(RecordKind::release);
  record.segments.push_back(SegmentEntry::empty(segment(0).base(), segment(0).snapshot_crc));
  append_record(record, Urgency::now);
  assert_invariants();
  pending_seal_.set_dirty(true);
  return count;
}

void Log::trim_memory() {
  sync_.batches.shrink();
  manifest_.copies.shrink_to_fit();
  for (size_t index = 0; index + 1 < segments_.size(); ++index) {
    // Indexes stay where transactions were aborted: a compaction pass wants those of all segments at once.
    SegmentContent& content = segments_[index]->content();
    if (segments_[index]->sealed() && content.aborted_index_checksum().size == 0) content.drop_indexes();
  }
}

}  // namespace ottla
