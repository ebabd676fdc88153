#include "core/replica/partition_follower.h"

#include <algorithm>

#include "core/replica/planted_bugs.h"
#include "core/replica/replication_rules.h"

namespace ottla {

namespace {

constexpr Duration kAnswerWait = Duration::from_s(1);  // an answer is lost only with its link
constexpr Duration kPauseMax = Duration::from_s(1);
constexpr Duration kTroublePause = Duration::from_ms(500);  // a disk is full, or does not read

}  // namespace

void PartitionFollower::ask_after(Instant now, Duration pause) {
  is_open_ = false;
  stream_ = {};
  ask_at_ = now + pause;
}

// One of the two has an older image, which takes a moment, or a log that loads, which may take minutes.
void PartitionFollower::ask_later(Instant now) {
  ask_after(now, pause_);
  pause_ = std::min(pause_ * 2, kPauseMax);
}

std::optional<ReplicationRequest::Partition> PartitionFollower::take_request(Log& log, StreamNumber number,
                                                                     int32_t partition_epoch, Instant now) {
  if (is_open_ || now < ask_at_) return std::nullopt;
  // This node may have led in an epoch in which it wrote nothing. Nobody else knows that epoch.
  if (!is_planted(ReplicaBug::empty_epoch_kept) && !log.truncate_to(log.log_end()).ok()) {
    ask_after(now, kTroublePause);
    return std::nullopt;
  }
  stream_ = number;
  told_.reset();
  question_ = told_question_ = 0;
  ask_at_ = now + kAnswerWait;
  return ReplicationRequest::Partition{.stream = {.topic = topic_, .index = index_, .number = number},
                                       .leader_epoch = epoch_,
                                       .partition_epoch = partition_epoch,
                                       .log_start = begins_within_.value_or(log.log_start()),
                                       .log_end = next_offset(log),
                                       .last_epoch = log.epochs().latest()};
}

void PartitionFollower::answered(const ReplicationResponse::Partition& answer, Log& log, Instant now) {
  if (answer.stream.number != stream_ || stream_ == StreamNumber()) return;
  if (answer.log_start < Offset(0)) return ask_later(now);
  switch (answer.verdict) {
    case ReplicationResponse::Verdict::accepted:
      is_open_ = true;
      pause_ = kPauseMin;
      return;
    case ReplicationResponse::Verdict::diverged: return cut(answer, log, now);
    case ReplicationResponse::Verdict::needs_full_truncation:
      begins_within_.reset();
      return ask_after(now, log.restart_at(answer.log_start).ok() ? Duration() : kTroublePause);
    case ReplicationResponse::Verdict::not_ready: return ask_later(now);
    case ReplicationResponse::Verdict::offset_out_of_range: return ask_after(now, Duration());
  }
}

void PartitionFollower::cut(const ReplicationResponse::Partition& answer, Log& log, Instant now) {
  const Offset end = truncation_point(log.log_end(), answer.epoch_end, log.epoch_end(answer.epoch_end.epoch));
  if (is_planted(ReplicaBug::empty_epoch_kept) && end == log.log_end()) return ask_after(now, kPauseMin);
  const auto cut = end < log.log_start() ? log.restart_at(answer.log_start) : log.truncate_to(end);
  ask_after(now, cut.ok() ? Duration() : kTroublePause);
}

bool PartitionFollower::take(const ReplicationBatches::Partition& copied, Log& log, Timestamp wall, Instant now) {
  if (!is_open_ || copied.stream.number != stream_) return false;
  bool is_sound = copied.start == next_offset(log);
  for (BytesView rest = copied.batches; is_sound && !rest.empty();) {
    const auto batch = BatchView::first_of(rest);
    is_sound =
        batch.ok() && batch->crc_matches() && batch->base_offset() >= Offset(0);  // which the checksum leaves out
    if (is_sound) rest = rest.from(batch->size());
  }
  if (!is_sound) {
    ask_later(now);
    return false;
  }
  question_ = copied.question;
  if (copied.batches.empty()) return true;
  const Offset first = BatchView::first_of(copied.batches)->base_offset();
  if (log.log_start() == log.log_end() && first < log.log_end()) {
    begins_within_ = copied.start;
    ask_after(now, log.restart_at(first).ok() ? Duration() : kTroublePause);
    return false;
  }
  begins_within_.reset();
  // After a failure, the batches before it are in the log.
  if (log.append_as_follower(copied.batches, wall).ok()) return true;
  ask_after(now, kTroublePause);
  return false;
}

std::optional<ReplicationProgress::Partition> PartitionFollower::take_progress(const Log& log) {
  if (!is_open_) return std::nullopt;
  const ReplicaEnds ends =
      ends_to_report({.log_end = log.log_end(), .synced_end = log.synced_end()}, log.settings().persisted);
  if (told_ == ends && told_question_ == question_) return std::nullopt;
  told_ = ends;
  told_question_ = question_;
  return ReplicationProgress::Partition{
      .stream = {.topic = topic_, .index = index_, .number = stream_}, .ends = ends, .question = question_};
}

void PartitionFollower::lost(Instant now) { ask_later(now); }

}  // namespace ottla
