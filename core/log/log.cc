#include "core/log/log.h"

#include <algorithm>
#include <utility>

#include "core/io/whole_file.h"
#include "core/model/limit_report.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

bool has_failed(LogState state) { return state == LogState::quarantined || state == LogState::offline; }

}  // namespace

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

Log::Log(LogHost& host, LogNumber number, CheckpointedLogState origin, LogSettingsPtr settings)
    : host_(host),
      number_(number),
      partition_(std::move(origin.partition)),
      topic_id_(origin.topic_id),
      settings_(std::move(settings)),
      log_start_(origin.log_start),
      log_end_(origin.exact.has_value() ? origin.exact->log_end : std::max(origin.log_start, origin.recovery_point)),
      high_watermark_(origin.high_watermark),
      producers_(settings_->producers_max),
      dormant_(DormantLog::found(origin)),
      // After an unclean shutdown the checkpoints' content is uncertain until they are written again: some of the three
      // files may be older than others.
      pending_load_(origin.exact.has_value() ? origin.recovery_point : Offset(INT64_MAX)),
      sync_(origin.exact.has_value() ? log_end_ : origin.recovery_point) {
  ++host_.log_count;
  sync_.batches().charge_to(host_.unsynced_memory);
}

Log::~Log() {
  --host_.log_count;
  if (has_failed(state_)) --host_.failed_log_count;
  if (compaction_cancelled_ != nullptr) compaction_cancelled_->store(true);
}

LogResult<std::unique_ptr<Log>> Log::create(LogHost& host, LogNumber number, TopicPartition partition, TopicId topic_id,
                                            LogSettingsPtr settings, Offset start) {
  CheckpointedLogState origin{.partition = std::move(partition),
                              .topic_id = topic_id,
                              .log_start = start,
                              .recovery_point = start,
                              .exact = std::nullopt};
  auto log = std::make_unique<Log>(host, number, std::move(origin), std::move(settings));
  const std::string directory = log->directory();
  if (const auto made = host.disk.make_directory(directory); !made.ok()) return Failure(LogError(made.error()));
  const std::string metadata = directory + "/" + std::string(kPartitionMetadataFile);
  const auto make_files = [&]() -> LogResult<> {
    const auto file = host.files.create(metadata);
    if (!file.ok()) return Failure(LogError(file.error()));
    BytesBuffer bytes;
    encode_partition_metadata(topic_id, bytes);
    // The first round syncs it. If a crash before that leaves it empty, nothing that was acknowledged is lost.
    if (const auto written = (*file)->write(0, bytes.view()); !written.ok()) return Failure(LogError(written.error()));
    log->pending_load_.checkpointed(start);
    log->sync_.on_directory_created(host.files, *file, host.may_pin(*log), host.sync_all_failures);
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
  return log;
}

void Log::set_settings(LogSettingsPtr settings) {
  const bool persists_now = settings->persisted && !settings_->persisted;
  settings_ = std::move(settings);
  if (!persists_now) return;
  // Memory did not keep what was appended before: until that is synced, a failed sync cannot be repaired. (After a
  // failed sync memory has all of it.)
  if (!pending_load_.plan().rewrite && log_end_ > synced_end()) sync_.batches().forget(log_end_);
  // The next sync round over persisted logs must include this log.
  if (dirty()) host_.on_dirty(*this);
}

// A checkpoint may be older than the partition, and describe another one that had its name: that one was deleted, the
// name was used again, and then came a crash.
void Log::expect_topic(const TopicId& topic_id) {
  if (state_ != LogState::dormant || topic_id_ == topic_id) return;
  if (!topic_id_.is_zero()) {
    log_start_ = log_end_ = high_watermark_ = Offset(0);
    sync_.set_end(Offset(0));
    dormant_ = {};
  }
  topic_id_ = topic_id;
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

void Log::set_state(LogState state) {
  if (has_failed(state_)) --host_.failed_log_count;
  if (has_failed(state)) ++host_.failed_log_count;
  state_ = state;
  host_.notify_changed(*this);
}

void Log::go_offline(std::string what) {
  if (state_ == LogState::offline) return;
  ++host_.io_error_count;
  host_.sink.error("took a partition offline", {{"partition", partition_.text()}, {"reason", what}});
  enter_failed_state(LogState::offline, std::move(what));
}

void Log::quarantine(std::string what) {
  if (state_ == LogState::quarantined || state_ == LogState::offline) return;
  host_.sink.error("quarantined a partition", {{"partition", partition_.text()}, {"reason", what}});
  enter_failed_state(LogState::quarantined, std::move(what));
}

// A planned truncation is dropped: it would make the log ready again, with batches below its end that the disk never
// got.
void Log::enter_failed_state(LogState state, std::string why) {
  failure_reason_ = std::move(why);
  ++generation_;
  pending_load_.abandon();
  // No more syncs will be started, so no file has to stay open to receive a write-back error.
  sync_.abandon();
  deletions_.close();
  for (const auto& segment : segments_) {
    segment->file.close();
    segment->dirty = segment->syncing = false;
  }
  set_state(state);
}

LogResult<> Log::begin_epoch(LeaderEpoch epoch) {
  OTTLA_TRY_DONE(check_open());
  if (epoch < epochs_.latest()) return Failure(LogError::epoch_too_old);
  if (epochs_.lines().size() == limits::kLeaderEpochsMax)
    report_limit(host_.sink, Limit::leader_epochs, partition_.text());
  if (epochs_.assign(epoch, log_end_)) pending_seal_.epochs_changed(log_end_);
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
}

// --- Segments: lookup, deletion by retention, and replacement by compaction

namespace {

// How many files that left a log unsynced may stay open until they are unlinked.
constexpr size_t kReleasedOpenMax = 16;
constexpr Duration kReleasedOpenFor = Duration::from_s(10);

}  // namespace

int64_t Log::size() const {
  if (segments_.empty()) return dormant_.total_size;
  int64_t total = 0;
  for (const auto& segment : segments_) total += segment->size();
  return total;
}

std::optional<OldestSegment> Log::oldest_segment() const {
  if (segments_.empty()) return dormant_.oldest;
  const Segment& oldest = *segments_.front();
  return OldestSegment{.end = segments_.size() > 1 ? segments_[1]->base() : log_end_,
                       .size = oldest.size(),
                       .largest_timestamp = oldest.content().largest_timestamp()};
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

IoResult<FilePtr> Log::open_segment(size_t index) {
  Segment& segment = *segments_[index];
  return host_.files.use(segment.file, Access::read, [&] { return path_of(segment); });
}

LogResult<> Log::raise_log_start(Offset start) {
  if (start > log_end_) return Failure(LogError::offset_out_of_range);
  if (start <= log_start_) return {};
  OTTLA_TRY_DONE(check_open());
  log_start_ = start;
  // The epochs' file stays right about all remaining records, so the recovery point need not fall.
  if (epochs_.truncate_start(start)) pending_seal_.epochs_changed(log_end_);
  producers_.truncate_start(start);
  return {};
}

size_t Log::release_below_log_start(Instant now) {
  if (state_ != LogState::ready) return 0;
  size_t count = 0;
  // The active segment always stays: it determines the log end offset.
  while (segments_.size() > 1 && segments_[1]->base() <= log_start_ && can_delete(*segments_[0])) {
    schedule_deletion(*segments_[0], now);
    segments_.erase(segments_.begin());
    ++count;
  }
  if (count > 0) pending_seal_.mark_side_file_dirty();
  return count;
}

// A segment that was never synced can be deleted unsynced, if the log is not persisted: syncs are most of what such a
// log costs under load. But if its deletion is delayed for longer, it is synced in that time like any other.
bool Log::can_delete(const Segment& segment) {
  if (!segment.is_unsynced()) return true;
  if (!segment.file.is_pinned() || !host_.files.can_lend(segment.file)) return false;
  return !settings_->persisted && !segment.syncing && settings_->file_delete_delay <= kReleasedOpenFor &&
         deletions_.count() < kReleasedOpenMax;
}

void Log::schedule_deletion(Segment& segment, Instant now) {
  FilePtr unsynced;
  if (segment.dirty) {
    host_.marks.hit(Mark::released_unsynced);
    auto file = host_.files.use(segment.file, Access::read_write, [&] { return path_of(segment); });
    OTTLA_ASSERT(file.ok());  // it is pinned, so it is open
    unsynced = std::move(*file);
  }
  const Instant due = now + settings_->file_delete_delay;
  deletions_.add(segment.base(), due, std::move(unsynced));
  host_.on_deletion_scheduled(*this, due);
}

std::shared_ptr<const std::atomic<bool>> Log::begin_compaction() {
  for (size_t index = 0; index + 1 < segments_.size(); ++index) segments_[index]->expect_disk_read();
  if (!seal_job_.has_value()) compaction_cancelled_ = std::make_shared<std::atomic<bool>>(false);
  return compaction_cancelled_;
}

void Log::end_compaction() {
  compaction_cancelled_.reset();
  maybe_start_load();
}

LogResult<> Log::replace_segments(uint64_t generation, Offset first, Offset end, LoadedSegment compacted, Instant now) {
  OTTLA_TRY_DONE(check_ready());
  if (generation != generation_) return Failure(LogError::not_ready);
  const auto from =
      std::find_if(segments_.begin(), segments_.end(), [&](const auto& segment) { return segment->base() == first; });
  const auto to = std::find_if(from, segments_.end(), [&](const auto& segment) { return segment->base() >= end; });
  OTTLA_ASSERT(from != segments_.end() && to != segments_.end() && from != to && compacted.content.base() == first,
               first, end);
  const std::string path = path_of(**from);
  // Until this is durable, a crash leaves the originals. After it, a crash leaves the new file, and the next startup
  // removes what is left of the originals. The replacement note tells recovery which of the two it is: see
  // compaction_pass.h.
  const auto renamed = host_.disk.rename(path + std::string(kCleanedSuffix), path);
  if (!renamed.ok()) return Failure(LogError(renamed.error()));
  for (auto gone = std::next(from); gone != to; ++gone) schedule_deletion(**gone, now);
  *from = std::make_unique<Segment>(std::move(compacted));
  segments_.erase(std::next(from), to);
  pending_seal_.mark_side_file_dirty();
  sync_.names_changed();
  become_dirty();
  return {};
}

void Log::trim_memory() {
  sync_.batches().shrink();
  for (size_t index = 0; index + 1 < segments_.size(); ++index) {
    // Indexes stay where transactions were aborted: a compaction pass wants those of all segments at once.
    SegmentContent& content = segments_[index]->content();
    if (segments_[index]->sealed() && content.aborted_index_checksum().size == 0) content.drop_indexes();
  }
}

}  // namespace ottla
