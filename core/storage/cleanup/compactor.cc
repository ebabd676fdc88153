#include "core/storage/cleanup/compactor.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <utility>

namespace ottla {
namespace {

// A pass waits while its log has so many groups to take over. Each has a file beside its originals, and a shutdown has
// to complete all of them.
constexpr size_t kReplacementsMax = 4;

// Unsynced records are not compacted, for two reasons. A power loss may take an unsynced record after compaction has
// removed the older record that it replaced. And if a segment was never whole on the disk, recovery could not tell what
// became of it.
CompactionRange range_of(const Log& log, Offset high_watermark, Timestamp wall) {
  const Offset end = log.last_stable_offset(std::min(high_watermark, log.durability.flushed_end()));
  return compactable_range(segment_infos(log), log.log_start(), end, log.compaction.compacted_end(), log.settings(),
                           wall);
}

}  // namespace

// The active segment is never compacted.
bool is_compacted(const Log& log) {
  const auto oldest = log.oldest_segment();
  if (!oldest.has_value() || oldest->end == log.log_end()) return oldest.has_value();
  return log.compaction.compacted_end() >= log.manifest().segments.back().base;
}

std::optional<CompactionRange> Compactor::find_dirty(const Log& log, Offset high_watermark, Timestamp wall,
                                                     Instant at) {
  if (log.settings().compacts && log.segments.count() > 1) {
    const CompactionRange range = range_of(log, high_watermark, wall);
    if (range.needs_compaction(log.settings().min_cleanable_dirty_ratio)) {
      State& state = states_[log.number()];
      state.dirty_since = std::min(state.dirty_since, at);
      state.dirty_size = range.dirty_size;
      return range;
    }
  }
  if (const auto known = states_.find(log.number()); known != states_.end())
    known->second.dirty_since = Instant::never();
  return std::nullopt;
}

void Compactor::count_backlog(CompactionBacklog& backlog) const {
  for (const auto& [number, state] : states_) {
    const Log* log = state.dirty_since == Instant::never() ? nullptr : directory_.find(number);
    if (log == nullptr || log->state() != LogState::ready || !log->settings().compacts) continue;
    ++backlog.log_count;
    backlog.dirty_size += state.dirty_size;
    backlog.oldest_since = std::min(backlog.oldest_since, state.dirty_since);
  }
}

void Compactor::forget_removed_logs() {
  std::erase_if(states_, [&](const auto& entry) { return directory_.find(entry.first) == nullptr; });
}

bool Compactor::compact(const Candidate& candidate, Timestamp wall, Instant at) {
  resume(at);
  if (!is_idle()) return false;
  Log* log = directory_.find(candidate.partition);
  if (log == nullptr || log->state() != LogState::ready || log->compaction.is_replacing() || directory_.stopping())
    return true;
  const std::optional<CompactionRange> range = find_dirty(*log, candidate.high_watermark, wall, at);
  if (!range.has_value() || at < states_[log->number()].not_before) return true;
  return start_pass(*log, *range, candidate.read_from, wall, at);
}

bool Compactor::catch_up(Log& log, Offset high_watermark, Offset read_from, Timestamp wall, Instant at) {
  const State& state = states_[log.number()];
  const CompactionRange range = range_of(log, high_watermark, wall);
  const uint64_t round = directory_.time_advances->round();
  const bool is_dirty = range.dirty_size > 0 && log.segments.added_age(range.first_dirty) > Duration();
  const bool checks_tombstones =
      range.compacted_size > 0 && state.may_have_tombstones && state.tombstones_round != round;
  if (!is_dirty && !checks_tombstones) return true;
  if (!is_idle() || log.compaction.is_replacing() || at < state.not_before) return false;
  start_pass(log, range, read_from, wall, at);
  if (!is_dirty) tombstones_round_ = round;
  return false;
}

bool Compactor::start_pass(Log& log, const CompactionRange& range, Offset read_from, Timestamp wall, Instant at) {
  State& state = states_[log.number()];
  // The aborted indexes are brought into memory first, one segment at a time.
  const std::optional<Offset> last_read = std::exchange(state.read_index, std::nullopt);
  auto aborted = log.reader.aborted_in(last_read.value_or(log.segments[0].base()), range.compactable_end);
  if (last_read.has_value() && aborted.ok() && !aborted->needs_cold_read)
    aborted = log.reader.aborted_in(log.segments[0].base(), range.compactable_end);
  if (aborted.ok() && aborted->needs_cold_read && aborted->cold_offset != last_read) {
    if (const auto job =
            log.reader.start_cold_read({.offset = aborted->cold_offset, .end = log.log_end(), .size_max = 1});
        job.ok()) {
      index_job_ = *job;
      state.read_index = aborted->cold_offset;
      return false;
    }
  }
  if (!aborted.ok() || aborted->needs_cold_read) {
    state.not_before = at + options_.retry_after;
    return true;
  }
  CompactionInput input = make_input(log, range);
  input.cancelled = log.compaction.begin_pass();
  input.read_from = read_from;
  input.aborted = std::move(aborted->aborted);
  input.now = wall;
  log_ = log.number();
  generation_ = log.generation();
  tombstones_round_ = 0;
  paused_ = std::make_unique<CompactionPass>(std::move(input));
  resume(at);  // the throttle may not have paid for the last pass yet
  return true;
}

CompactionInput Compactor::make_input(const Log& log, const CompactionRange& range) {
  CompactionInput input;
  input.disk = &directory_.disk;
  input.marks = &directory_.marks;
  input.directory = log.directory();
  const std::vector<SegmentInfo> info = segment_infos(log);
  for (size_t i = 0; i < info.size() && info[i].base < range.compactable_end; ++i) {
    input.sources.push_back({.info = info[i], .checksums = log.segments[i].content().checksums()});
  }
  input.first_dirty = range.first_dirty;
  input.compactable_end = range.compactable_end;
  for (const ProducerView& producer : log.producers().producers()) {
    // A producer's last batch may lie above the compactable end, and be truncated later. Then an earlier batch is its
    // last one. If the log no longer remembers that one, the pass meets it in the dirty part, or earlier passes have
    // kept it.
    const bool above = producer.last_offset >= range.compactable_end;
    const Offset below = log.producers().last_offset_below(producer.producer_id, range.compactable_end);
    input.producers[producer.producer_id] = {.last_offset = above ? below : producer.last_offset,
                                             .epoch = producer.epoch,
                                             .last_unknown = above && below < Offset(0),
                                             .window_start = log.producers().window_start(producer.producer_id)};
  }
  const std::vector<EpochStart>& epochs = log.epochs().lines();
  for (size_t i = 1; i < epochs.size(); ++i) input.epoch_bounds.push_back(epochs[i].start_offset);
  input.settings = std::make_shared<const LogSettings>(log.settings());
  if (const RecordAges* ages = log.segments.record_ages()) input.ages = *ages;
  std::array<uint8_t, sizeof(HashSecret)> secret;
  entropy_.fill(secret);
  std::memcpy(input.secret.data(), secret.data(), secret.size());
  input.map_size_max = options_.map_size_max;
  return input;
}

bool Compactor::waits_for_replacements() const {
  const Log* log = directory_.find(log_);
  return log != nullptr && log->compaction.replacement_count() >= kReplacementsMax;
}

void Compactor::resume(Instant at) {
  if (at < next_deadline()) return;
  std::unique_ptr<CompactionPass> pass = std::move(paused_);
  if (directory_.find(log_) == nullptr) return;  // deleted meanwhile
  // It counts as a job of its log, so that the partition directory keeps its name until the job ends.
  job_ = directory_.start(log_, std::make_unique<CompactionJob>(std::move(pass), throttler_.bytes_per_interval()));
  job_started_at_ = at;
}

// A truncation waits for the pass to end. So a cancelled pass resumes at once, and fails.
Instant Compactor::next_deadline() const {
  if (paused_ == nullptr) return Instant::never();
  if (paused_->is_cancelled()) return Instant();
  return waits_for_replacements() ? Instant::never() : resume_at_;
}

bool Compactor::completed(JobId id, Job& job, Instant at) {
  if (index_job_ == id) index_job_.reset();
  const bool is_ours = job_ == id;
  if (is_ours) {
    job_.reset();
    directory_.job_ended(id);
    Log* log = directory_.find(log_);
    if (log != nullptr && !handle_result(*log, finished<CompactionJob>(job), at)) log->compaction.end_pass();
  }
  resume(at);
  return is_ours;
}

bool Compactor::handle_result(Log& log, CompactionJob& done, Instant at) {
  // If the log was truncated or has failed, the result is of no use, and a later pass or startup removes its file.
  // The result is also dropped once a shutdown has begun, because the description of the log's files is not written
  // again then.
  if (log.state() != LogState::ready || log.generation() != generation_ || is_stopping_) return false;
  std::unique_ptr<CompactionPass> pass = done.take_pass();
  resume_at_ = throttler_.resume_time(job_started_at_, done.io_size());
  if (done.progress() == CompactionPass::Progress::group_done) {
    CompactedGroup group = pass->take_group();
    if (!log.compaction.replace_segments(generation_, group.end, std::move(group.segment), group.removed_tombstones_end)
             .ok()) {
      states_[log_].not_before = at + options_.retry_after;
      return false;
    }
  } else if (done.progress() != CompactionPass::Progress::more) {
    pass_ended(log, done.progress(), *pass, at);
    return false;
  }
  paused_ = std::move(pass);
  return true;
}

void Compactor::pass_ended(Log& log, CompactionPass::Progress progress, CompactionPass& pass, Instant at) {
  State& state = states_[log_];
  if (progress == CompactionPass::Progress::finished) {
    log.compaction.set_compacted_end(pass.compacted_end());
    state.dirty_since = Instant::never();
    state.may_have_tombstones = pass.counts().has_kept_tombstones;
    state.tombstones_round = tombstones_round_;
    ++passes_count_;
    return;
  }
  state.not_before = at + options_.retry_after;
  ++failed_passes_count_;
  if (pass.damage().has_value()) {
    log.quarantine(*pass.damage());
  } else if (pass.oversized_batch().has_value()) {
    const std::string why = "the batch at offset " + std::to_string(pass.oversized_batch()->value()) +
                            " has a record above max.decompressed.message.bytes; raise that setting";
    directory_.sink.warn("compaction failed", {{"partition", log.directory()}, {"error", why}});
  } else {
    directory_.sink.warn("compaction failed", {{"partition", log.directory()}, {"error", describe(*pass.error(), "")}});
  }
}

// A truncation may wait for the end of the pass, and the shutdown has to complete it.
void Compactor::stop() {
  is_stopping_ = true;
  Log* log = directory_.find(log_);
  if (std::exchange(paused_, nullptr) != nullptr && log != nullptr) log->compaction.end_pass();
}

}  // namespace ottla
