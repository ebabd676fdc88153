#include "core/replication/replica/scrubber.h"

#include <algorithm>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/handles/replicas.h"
#include "core/foundation/model/limits/replicas.h"
#include "core/foundation/model/limits/units.h"
#include "core/storage/log/read/cold_read.h"

namespace ottla {
namespace {

constexpr std::string_view kScrubFile = "ottla.scrub";
constexpr Duration kFirstScrubDelay = Duration::from_s(3600);  // a node that starts has enough to do
constexpr Duration kScrubPollDelay = Duration::from_ms(2);     // for a log that loads, and between two logs
constexpr int64_t kScrubPieceSizeMax = 4 * limits::kMiB;
constexpr size_t kScrubLogsPerStepMax = 16;
constexpr int kScrubFailuresMax = 3;

}  // namespace

// The periodic pass needs no deadline, because heartbeats cause turns.
Instant Scrubber::next_deadline() const {
  const bool has_work = cursor_.has_value() || pass_.has_value() || !requested_.empty();
  return has_work && !job_.has_value() ? std::max(next_step_, paid_until_) : Instant::never();
}

void Scrubber::tick(Instant now, Timestamp wall) {
  if (job_.has_value() || now < std::max(next_step_, paid_until_)) return;
  next_step_ = now + (next_deadline() == Instant::never() ? Duration::from_ms(100) : kScrubPollDelay);
  begin_pass_if_due(now, wall);
  for (size_t count = 0; count < kScrubLogsPerStepMax; ++count) {
    if (!cursor_.has_value() && !take_next_log(wall)) return;
    if (continue_log(now)) return;
    cursor_.reset();
  }
}

void Scrubber::begin_pass_if_due(Instant now, Timestamp wall) {
  const auto interval = Duration::from_ms(node_.get(settings::kScrubIntervalMs));
  if (interval < Duration()) pass_.reset();
  if (interval < Duration() || pass_.has_value() || now - started_ < std::min(interval, kFirstScrubDelay)) return;
  if (!last_pass_end_.has_value()) {
    const auto text = read_whole_file(logs_.disk, kScrubFile, limits::kMetaPropertiesSizeMax);
    last_pass_end_ =
        Timestamp::from_ms(std::max<int64_t>(text.ok() ? read_integer(text->view().text()).value_or(0) : 0, 0));
  }
  // The clock may have been set back.
  if (std::abs(wall.ms() - last_pass_end_->ms()) >= interval.ms()) pass_.emplace();
}

bool Scrubber::take_next_log(Timestamp wall) {
  if (!requested_.empty()) {
    cursor_ = Cursor{.partition = std::move(requested_.extract(requested_.begin()).value()), .is_requested = true};
    return true;
  }
  if (!pass_.has_value()) return false;
  if (const Log* log = logs_.next_after(*pass_)) {
    pass_ = log->partition();
    cursor_ = Cursor{.partition = *pass_};
    return true;
  }
  pass_.reset();
  last_pass_end_ = wall;
  ++pass_count_;
  // If this is lost, the next start scrubs early.
  if (!logs_.has_failed() && write_replacement(logs_.disk, kScrubFile, BytesView::of(std::to_string(wall.ms()))).ok())
    (void)commit_replacement(logs_.disk, kScrubFile);
  return false;
}

bool Scrubber::continue_log(Instant now) {
  Cursor& cursor = *cursor_;
  Log* log = logs_.find(cursor.partition);
  if (log == nullptr || log->is_metadata_log() || cursor.failure_count >= kScrubFailuresMax) return false;
  if (log->state() == LogState::quarantined || log->state() == LogState::offline) return false;
  if (log->state() == LogState::dormant && log->ends_known() && log->size() == 0) return false;
  if (applier_.get_or_create(*log) == nullptr) return false;
  if (log->state() != LogState::ready) return true;
  if (!cursor.end.has_value()) {
    // Open files can still be read and written after somebody has deleted them.
    if (const auto folder = logs_.disk.status(log->directory()); !folder.ok() && folder.error() == IoError::not_found) {
      log->quarantine(describe(folder.error(), log->directory()));
      return false;
    }
    cursor.end = log->log_end();
  }

  // Retention and compaction may have removed the cursor's segment.
  size_t index = log->segments.index_at(cursor.base);
  const auto is_behind = [&](const Segment& candidate) {
    return candidate.empty() || candidate.base() < cursor.base ||
           (candidate.base() == cursor.base && cursor.position >= candidate.size());
  };
  while (index < log->segments.count() && is_behind(log->segments[index])) ++index;
  if (index == log->segments.count() || log->segments[index].base() >= *cursor.end) return false;
  const Segment& segment = log->segments[index];
  if (std::exchange(cursor.base, segment.base()) != segment.base()) cursor.position = 0;

  cursor.piece_size = piece_size();
  const auto started = log->reader.start_scrub(index, cursor.position, cursor.position + cursor.piece_size);
  if (!started.ok()) {
    on_failure(*log, started.error().cause());
    return true;
  }
  job_ = *started;
  next_step_ = now;
  pay_for(std::min(cursor.piece_size, segment.size() - cursor.position), now);
  return true;
}

int64_t Scrubber::piece_size() const {
  return std::clamp<int64_t>(node_.get(settings::kScrubRate) / 4, kChunkSize, kScrubPieceSizeMax);
}

void Scrubber::pay_for(int64_t size, Instant began) {
  const int64_t rate = node_.get(settings::kScrubRate);
  paid_until_ = std::max(paid_until_, began) + Duration::from_ns(size * Duration::from_s(1).ns() / rate);
}

// Bytes that cannot be read are as lost as wrong ones.
void Scrubber::on_failure(Log& log, IoError error) {
  if (++cursor_->failure_count < kScrubFailuresMax) return;
  if (error == IoError::io || error == IoError::not_found) return log.quarantine(describe(error, log.directory()));
  logs_.sink.warn("cannot scrub a log", {{"error", describe(error, log.directory())}});
}

void Scrubber::job_ended(JobId id, const Job& result, Instant now) {
  if (job_ != id) return;
  job_.reset();
  const auto& read = finished<ColdRead>(result);
  if (read.error().has_value()) {
    next_step_ = std::max(next_step_, now + Duration::from_ms(100));
    Log* log = logs_.find(cursor_->partition);
    if (log != nullptr && log->state() == LogState::ready && log->generation() == read.generation())
      on_failure(*log, *read.error());
    return;
  }
  checked_size_ += std::min(cursor_->piece_size, read.summary().size - cursor_->position);
  cursor_->failure_count = 0;
  // The log is quarantined for damage in an unsynced segment only after a sync. The scrub must not end before that.
  if (read.damage().has_value()) return;
  // What was appended since is left to the next scrub.
  cursor_->position = cursor_->position + cursor_->piece_size >= read.summary().size
                          ? INT64_MAX
                          : cursor_->position + cursor_->piece_size;
}

}  // namespace ottla
