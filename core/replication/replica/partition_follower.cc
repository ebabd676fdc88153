#include "core/replication/replica/partition_follower.h"

#include <algorithm>
#include <utility>

#include "core/foundation/base/assert.h"
#include "core/replication/replica/replication_rules.h"

namespace ottla {

namespace {

constexpr Duration kResponseTimeout = Duration::from_s(1);  // a response is lost only with its connection
constexpr Duration kSlowLeaderTimeout = Duration::from_s(10);
constexpr Duration kBackoffMin = Duration::from_ms(10);
constexpr Duration kBackoffMax = Duration::from_s(1);
constexpr Duration kErrorBackoff = Duration::from_ms(500);  // a disk is full, or cannot be read

}  // namespace

void PartitionFollower::retry_after(Instant now, Duration delay) {
  is_open_ = false;
  stream_ = {};
  send_at_ = now + delay;
}

// Either broker may have stale metadata, which lasts a moment, or a log that is loading, which may last minutes.
void PartitionFollower::retry_with_backoff(Instant now) { retry_after(now, backoff_.next(kBackoffMin, kBackoffMax)); }

std::optional<ReplicationRequest::Partition> PartitionFollower::take_request(Log& log, StreamNumber number,
                                                                             int32_t partition_epoch, Instant now) {
  if (is_open_ || now < send_at_) return std::nullopt;
  // This node may have led in an epoch in which it wrote nothing. No other log has that epoch.
  if (!log.loader.truncate_to(log.log_end()).ok()) {
    retry_after(now, kErrorBackoff);
    return std::nullopt;
  }
  OTTLA_ASSERT(number != StreamNumber() && number != stream_, number, stream_);
  stream_ = number;
  awaits_log_ = false;
  reported_.reset();
  latest_check_ = awaited_check_ = {};
  confirmed_check_ = reported_check_ = 0;
  send_at_ = now + kResponseTimeout;
  return ReplicationRequest::Partition{.stream = {.topic = topic_, .index = index_, .number = number},
                                       .leader_epoch = epoch_,
                                       .partition_epoch = partition_epoch,
                                       .log_start = start_inside_batch_.value_or(log.log_start()),
                                       .log_end = next_offset(log),
                                       .last_epoch = log.epochs().latest(),
                                       .is_durable = log.durable_end() >= log.log_end(),
                                       .lacks_producers = log.log_start() == log.log_end() && log.producers().empty()};
}

// What the leader has deleted does not count.
std::optional<Offset> PartitionFollower::find_divergence(const ReplicationResponse::Partition& response,
                                                         const Log& log) const {
  using Verdict = ReplicationResponse::Verdict;
  if (response.verdict != Verdict::diverged && response.verdict != Verdict::needs_full_truncation) return std::nullopt;
  const Offset end =
      truncation_point(log.log_end(), response.epoch_end, log.segments.epoch_end(response.epoch_end.epoch));
  const Offset offset = std::max({end, log.log_start(), response.log_start});
  return offset < log.log_end() ? std::optional(offset) : std::nullopt;
}

// A blocked follower keeps sending requests, because the verdict changes when the leader commits.
bool PartitionFollower::may_truncate(const ReplicationResponse::Partition& response, const Log& log,
                                     Offset high_watermark, LeaderEpoch last_unclean_epoch, Instant now) {
  if (!is_current(response) || response.verdict == ReplicationResponse::Verdict::not_ready) return true;
  const std::optional<Offset> offset = find_divergence(response, log);
  if (offset.has_value()) {
    if (blocked_ != nullptr && blocked_->verdict == TruncationVerdict::truncate && blocked_->offset <= *offset)
      return true;
    const TruncationVerdict verdict = judge_truncation({.offset = *offset,
                                                        .own_high_watermark = high_watermark,
                                                        .own_last_epoch = log.epochs().at(log.log_end() - 1),
                                                        .leader_high_watermark = response.high_watermark,
                                                        .last_unclean_epoch = last_unclean_epoch});
    if (verdict != TruncationVerdict::truncate) {
      blocked_ = std::make_unique<BlockedTruncation>(BlockedTruncation{*offset, verdict, now});
      return false;
    }
  }
  blocked_.reset();
  return true;
}

void PartitionFollower::on_response(const ReplicationResponse::Partition& response, Log& log, Instant now) {
  if (!is_current(response)) {
    // The leader is slow, and the last request is in its queue. A new one would make that response useless, too. With
    // many partitions, the repeated requests alone keep a leader so slow that no stream ever opens.
    if (stream_ != StreamNumber()) send_at_ = now + kSlowLeaderTimeout;
    return;
  }
  if (response.log_start < Offset(0)) return retry_with_backoff(now);
  switch (response.verdict) {
    case ReplicationResponse::Verdict::accepted:
      is_open_ = true;
      backoff_.reset();
      return;
    case ReplicationResponse::Verdict::diverged: return truncate(response, log, now);
    case ReplicationResponse::Verdict::needs_full_truncation: return truncate_fully(response, log, now);
    case ReplicationResponse::Verdict::not_ready: return retry_with_backoff(now);
    case ReplicationResponse::Verdict::offset_out_of_range: return retry_after(now, Duration());
  }
}

void PartitionFollower::truncate(const ReplicationResponse::Partition& response, Log& log, Instant now) {
  const Offset end =
      truncation_point(log.log_end(), response.epoch_end, log.segments.epoch_end(response.epoch_end.epoch));
  const auto truncated =
      end < log.log_start() ? log.loader.restart_at(response.log_start) : log.loader.truncate_to(end);
  retry_after(now, truncated.ok() ? Duration() : kErrorBackoff);
}

void PartitionFollower::truncate_fully(const ReplicationResponse::Partition& response, Log& log, Instant now) {
  const auto producers = ProducerState::decode_below(response.log_start, response.producers);
  if (!producers.ok()) return retry_with_backoff(now);
  start_inside_batch_.reset();
  // A disk that has no space for the producers brings the follower here again and again.
  const bool is_repeated = log.log_start() == response.log_start && log.log_end() == response.log_start;
  if (!log.loader.restart_at(response.log_start, *producers).ok()) return retry_after(now, kErrorBackoff);
  is_repeated ? retry_with_backoff(now) : retry_after(now, Duration());
}

bool PartitionFollower::on_batches(const ReplicationBatches::Partition& data, Log& log, Timestamp wall, Instant now) {
  if (!is_open_ || data.stream.number != stream_) return false;
  OTTLA_ASSERT(stream_ != StreamNumber());
  bool is_valid = data.start == next_offset(log);
  for (BytesView rest = data.batches; is_valid && !rest.empty();) {
    const auto batch = BatchView::first_of(rest);
    is_valid =
        batch.ok() && batch->crc_matches() && batch->base_offset() >= Offset(0);  // which the checksum leaves out
    if (is_valid) rest = rest.from(batch->size());
  }
  if (!is_valid) {
    retry_with_backoff(now);
    return false;
  }
  latest_check_ = {.number = data.leadership_check, .log_start = data.log_start};
  if (data.batches.empty()) return true;
  const Offset first = BatchView::first_of(data.batches)->base_offset();
  if (log.log_start() == log.log_end() && first < log.log_end()) {
    start_inside_batch_ = data.start;
    retry_after(now, log.loader.restart_at(first, log.producers()).ok() ? Duration() : kErrorBackoff);
    return false;
  }
  start_inside_batch_.reset();
  // After a failure, the batches before it are in the log.
  const auto appended = log.appender.append_as_follower(data.batches, wall);
  if (appended.ok()) {
    log.appender.adopt_retries_start(data.retries_start);
    return true;
  }
  awaits_log_ = appended.error() == LogError::not_ready;
  retry_after(now, kErrorBackoff);
  return false;
}

std::optional<ReplicationProgress::Partition> PartitionFollower::take_progress(const Log& log) {
  if (!is_open_) return std::nullopt;
  const ReplicaEnds ends =
      ends_to_report({.log_end = log.log_end(), .synced_end = log.durability.synced_end()}, log.settings().persisted);
  if (log.durability.durable_log_start() >= awaited_check_.log_start) {
    confirmed_check_ = std::exchange(awaited_check_, latest_check_).number;
    if (log.durability.durable_log_start() >= latest_check_.log_start) confirmed_check_ = latest_check_.number;
  }
  if (reported_ == ends && reported_check_ == confirmed_check_) return std::nullopt;
  reported_ = ends;
  reported_check_ = confirmed_check_;
  return ReplicationProgress::Partition{.stream = {.topic = topic_, .index = index_, .number = stream_},
                                        .ends = ends,
                                        .leadership_check = confirmed_check_};
}

void PartitionFollower::on_log_notice(Instant now) {
  if (std::exchange(awaits_log_, false)) send_at_ = now;
}

void PartitionFollower::on_disconnect(Instant now) { retry_with_backoff(now); }

}  // namespace ottla
