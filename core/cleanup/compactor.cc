#include "core/cleanup/compactor.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <utility>

#include "core/io/whole_file.h"

namespace ottla {
namespace {

Bytes sum_of(BytesView checkpoint) {
  BytesBuffer out;
  encode_cleaner_checksum(checkpoint, out);
  return out.freeze();
}

// Unsynced records are not compacted, for two reasons. A power loss may take an unsynced record after compaction has
// removed the older record that it replaced. And if a segment was never whole on the disk, recovery could not tell what
// became of it.
Offset compactable_below(const Log& log, Offset high_watermark) {
  return log.last_stable_offset(std::min(high_watermark, log.flushed_end()));
}

class SaveCompactedEnds final : public Job {
 public:
  static constexpr std::string_view kName = "save compacted ends";

  SaveCompactedEnds(Disk& disk, Bytes bytes) : Job(JobPriority::background), disk_(disk), bytes_(std::move(bytes)) {}

  Step step() override {
    if (const auto written = write(); !written.ok()) error_ = written.error();
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }

 private:
  IoResult<> write() {
    OTTLA_TRY_DONE(replace_file(disk_, kCleanerFile, bytes_));
    return replace_file(disk_, kCleanerChecksumFile, sum_of(bytes_));
  }

  Disk& disk_;
  Bytes bytes_;
  std::optional<IoError> error_;
};

}  // namespace

Compactor::Compactor(LogDirectory& directory, Jobs& jobs, Entropy& entropy, Options options)
    : directory_(directory), jobs_(jobs), entropy_(entropy), options_(options) {
  if (directory_.started_clean) read_checkpoint();
}

void Compactor::read_checkpoint() {
  const auto bytes = read_whole_file(directory_.disk, kCleanerFile, limits::kCheckpointFileSizeMax);
  if (!bytes.ok()) {
    if (bytes.error() != IoError::not_found) {
      directory_.sink.warn("cannot read the compaction checkpoint", {{"error", describe(bytes.error(), kCleanerFile)}});
    }
    return;
  }
  const auto sum = read_whole_file(directory_.disk, kCleanerChecksumFile, limits::kCheckpointFileSizeMax);
  if (!sum.ok() || sum->view() != sum_of(*bytes).view()) {
    directory_.sink.warn("ignoring the compaction checkpoint", {{"reason", "its checksum is missing or differs"}});
    return;
  }
  const auto lines = decode_offset_checkpoint(*bytes);
  if (!lines.ok()) {
    directory_.sink.warn("ignoring the compaction checkpoint", {{"reason", text(lines.error())}});
    return;
  }
  // The checkpoint describes the logs as they are now. An entry becomes invalid when its log is truncated or recreated.
  // It is also invalid for a log that was not loaded since a crash: a broker that shut down after that crash, before it
  // knew its partitions, has left the old checkpoint in place.
  for (const OffsetCheckpointLine& line : *lines) {
    const Log* log = directory_.find(line.partition);
    if (log == nullptr || !log->ends_known()) continue;
    State& state = states_[line.partition];
    state.compacted_end = line.offset;
    state.log = log->number();
    state.generation = log->generation();
  }
}

Offset Compactor::compacted_end(const TopicPartition& partition) const {
  const auto state = states_.find(partition);
  return state == states_.end() ? Offset(0) : state->second.compacted_end;
}

bool Compactor::needs_pass(const Log& log, Offset high_watermark, Timestamp wall) {
  if (log.segment_count() < 2) return false;
  return compactable_range(segment_infos(log), log.log_start(), compactable_below(log, high_watermark),
                           state_of(log).compacted_end, log.settings(), wall)
      .needs_compaction(log.settings().min_cleanable_dirty_ratio);
}

// The active segment is never compacted.
bool Compactor::is_compacted(const Log& log) const {
  const auto oldest = log.oldest_segment();
  if (!oldest.has_value() || oldest->end == log.log_end()) return oldest.has_value();
  const auto known = states_.find(log.partition());
  if (known == states_.end()) return false;
  const State& state = known->second;
  const bool stale = state.log.has_value() && (*state.log != log.number() || state.generation != log.generation());
  return !stale && state.compacted_end >= log.manifest().segments.back().base;
}

Compactor::State& Compactor::state_of(const Log& log) {
  State& state = states_[log.partition()];
  if (state.log.has_value() && (*state.log != log.number() || state.generation != log.generation())) {
    state.compacted_end = Offset(0);
  }
  state.log = log.number();
  state.generation = log.generation();
  return state;
}

void Compactor::tick(std::span<const Candidate> candidates, Timestamp wall, Instant at) {
  if (compacting() || directory_.stopping()) return;
  Log* chosen = nullptr;
  CompactionRange best;
  Offset read_from;
  for (const Candidate& candidate : candidates) {
    Log* log = directory_.find(candidate.partition);
    if (log == nullptr || log->state() != LogState::ready || !log->settings().compacts) continue;
    if (log->segment_count() < 2) continue;
    const State& state = state_of(*log);
    if (at < state.not_before) continue;
    const CompactionRange range =
        compactable_range(segment_infos(*log), log->log_start(), compactable_below(*log, candidate.high_watermark),
                          state.compacted_end, log->settings(), wall);
    if (!range.needs_compaction(log->settings().min_cleanable_dirty_ratio)) continue;
    const bool better =
        chosen == nullptr || (range.overdue != best.overdue ? range.overdue : range.dirty_ratio() > best.dirty_ratio());
    if (!better) continue;
    chosen = log;
    best = range;
    read_from = candidate.read_from;
  }
  if (chosen != nullptr && !start_pass(*chosen, best, read_from, wall, at))
    states_[chosen->partition()].not_before = at + options_.retry_after;
}

bool Compactor::catch_up(Log& log, Offset high_watermark, Offset read_from, Timestamp wall, Instant at) {
  State& state = state_of(log);
  const CompactionRange range =
      compactable_range(segment_infos(log), log.log_start(), compactable_below(log, high_watermark),
                        state.compacted_end, log.settings(), wall);
  const uint64_t round = directory_.time_advances->round();
  const bool is_dirty = range.dirty_size > 0 && log.added_age(range.first_dirty) > Duration();
  const bool checks_tombstones =
      range.compacted_size > 0 && state.may_have_tombstones && state.tombstones_round != round;
  if (!is_dirty && !checks_tombstones) return true;
  if (compacting() || at < state.not_before) return false;
  if (!start_pass(log, range, read_from, wall, at)) state.not_before = at + options_.retry_after;
  if (!is_dirty) tombstones_round_ = round;
  return false;
}

bool Compactor::start_pass(Log& log, const CompactionRange& range, Offset read_from, Timestamp wall, Instant at) {
  auto aborted = log.aborted_in(log.segment(0).base(), range.compactable_end);
  if (!aborted.ok()) return false;
  if (aborted->needs_cold_read) {
    // The aborted indexes are brought into memory first, one segment at a time. A later tick continues.
    return log.start_cold_read({.offset = aborted->cold_offset, .end = log.log_end(), .size_max = 1}).ok();
  }
  CompactionInput input;
  input.cancelled = log.begin_compaction();
  if (input.cancelled == nullptr) return true;  // a later tick tries again
  input.disk = &directory_.disk;
  input.marks = &directory_.marks;
  input.directory = log.directory();
  const std::vector<SegmentInfo> info = segment_infos(log);
  for (size_t i = 0; i < info.size() && info[i].base < range.compactable_end; ++i) {
    input.sources.push_back({.info = info[i], .checksums = log.segment(i).content().checksums()});
  }
  input.first_dirty = range.first_dirty;
  input.compactable_end = range.compactable_end;
  input.read_from = read_from;
  input.aborted = std::move(aborted->aborted);
  for (const ProducerView& producer : log.producers().producers()) {
    // A producer's last batch may lie above the compactable end, and be truncated later. Then an earlier batch is its
    // last one. If the log no longer remembers that one, the pass meets it in the dirty part, or earlier passes have
    // kept it.
    const bool above = producer.last_offset >= range.compactable_end;
    const Offset below = log.producers().last_offset_below(producer.producer_id, range.compactable_end);
    input.producers[producer.producer_id] = {.last_offset = above ? below : producer.last_offset,
                                             .epoch = producer.epoch,
                                             .last_unknown = above && below < Offset(0)};
  }
  const std::vector<EpochStart>& epochs = log.epochs().lines();
  for (size_t i = 1; i < epochs.size(); ++i) input.epoch_bounds.push_back(epochs[i].start_offset);
  input.settings = std::make_shared<const LogSettings>(log.settings());
  input.now = wall;
  if (const RecordAges* ages = log.record_ages()) input.ages = *ages;
  std::array<uint8_t, sizeof(HashSecret)> secret;
  entropy_.fill(secret);
  std::memcpy(input.secret.data(), secret.data(), secret.size());
  input.map_size_max = options_.map_size_max;

  partition_ = log.partition();
  log_ = log.number();
  generation_ = log.generation();
  tombstones_round_ = 0;
  continue_pass(std::make_unique<CompactionPass>(std::move(input)), at);
  return true;
}

void Compactor::continue_pass(std::unique_ptr<CompactionPass> pass, Instant at) {
  // It counts as a job of its log, so that the partition directory keeps its name until the job ends.
  job_ = directory_.start(log_, std::make_unique<CompactionJob>(std::move(pass), throttler_.bytes_per_interval()));
  job_started_at_ = at;
}

void Compactor::resume(double bytes_per_second, Instant at) {
  throttler_.set_limit(bytes_per_second);
  // A truncation waits for the pass to end. So a cancelled pass resumes at once, and fails.
  if (paused_ == nullptr || (at < resume_at_ && !paused_->is_cancelled())) return;
  std::unique_ptr<CompactionPass> pass = std::move(paused_);
  Log* log = directory_.find(log_);
  if (log == nullptr) return;  // deleted meanwhile
  continue_pass(std::move(pass), at);
}

Instant Compactor::next_deadline() const {
  if (paused_ == nullptr) return Instant::never();
  return paused_->is_cancelled() ? Instant() : resume_at_;
}

bool Compactor::completed(JobId id, Job& job, Instant at) {
  if (save_job_ == id) {
    save_job_.reset();
    if (const auto& error = finished<SaveCompactedEnds>(job).error()) {
      directory_.sink.warn("cannot write the compaction checkpoint", {{"error", describe(*error, kCleanerFile)}});
    }
    if (std::exchange(save_again_, false)) checkpoint();
    return true;
  }
  if (job_ != id) return false;
  job_.reset();
  directory_.job_ended(id);
  auto& done = finished<CompactionJob>(job);
  Log* log = directory_.find(log_);
  if (log != nullptr && !handle_result(*log, done, at)) log->end_compaction();
  return true;
}

bool Compactor::handle_result(Log& log, CompactionJob& done, Instant at) {
  // If the log was truncated or has failed, the result is of no use, and a later pass or startup removes its file.
  // The same holds once a shutdown has begun, because the description of the log's files is not written again then.
  if (log.state() != LogState::ready || log.generation() != generation_ || is_stopping_) return false;
  std::unique_ptr<CompactionPass> pass = done.take_pass();
  resume_at_ = throttler_.resume_time(job_started_at_, done.io_size());
  if (done.progress() == CompactionPass::Progress::more) {
    paused_ = std::move(pass);
    return true;
  }
  if (done.progress() != CompactionPass::Progress::group_done) {
    pass_ended(done.progress(), *pass, at);
    return false;
  }
  CompactedGroup group = pass->take_group();
  if (!log.replace_segments(generation_, group.end, std::move(group.segment), group.removed_tombstones_end).ok()) {
    states_[partition_].not_before = at + options_.retry_after;
    return false;
  }
  if (at < resume_at_) {
    paused_ = std::move(pass);
  } else {
    continue_pass(std::move(pass), at);
  }
  return true;
}

void Compactor::pass_ended(CompactionPass::Progress progress, CompactionPass& pass, Instant at) {
  State& state = states_[partition_];
  if (progress == CompactionPass::Progress::finished) {
    state.compacted_end = pass.compacted_end();
    state.may_have_tombstones = pass.counts().has_kept_tombstones;
    state.tombstones_round = tombstones_round_;
    ++passes_count_;
    checkpoint();
    return;
  }
  state.not_before = at + options_.retry_after;
  if (pass.damage().has_value()) {
    directory_.find(log_)->quarantine(*pass.damage());
  } else {
    directory_.sink.warn("compaction failed",
                         {{"partition", partition_.text()}, {"error", describe(*pass.error(), "")}});
  }
}

// A truncation may wait for the end of the pass, and the shutdown has to complete it.
void Compactor::stop() {
  is_stopping_ = true;
  Log* log = directory_.find(log_);
  if (std::exchange(paused_, nullptr) != nullptr && log != nullptr) log->end_compaction();
  checkpoint();
}

void Compactor::checkpoint() {
  if (save_job_.has_value()) {
    save_again_ = true;
    return;
  }
  std::vector<OffsetCheckpointLine> lines;
  for (auto state = states_.begin(); state != states_.end();) {
    const Log* log = directory_.find(state->first);
    if (log == nullptr) {
      state = states_.erase(state);
      continue;
    }
    // A log that was not used since startup keeps its checkpointed value.
    if (state->second.log.has_value()) (void)state_of(*log);
    lines.push_back({state->first, state->second.compacted_end});
    ++state;
  }
  BytesBuffer bytes;
  encode_offset_checkpoint(lines, bytes);
  save_job_ = jobs_.start(std::make_unique<SaveCompactedEnds>(directory_.disk, bytes.freeze()));
}

}  // namespace ottla
