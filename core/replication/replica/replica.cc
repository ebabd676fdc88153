#include "core/replication/replica/replica.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/batch_patch.h"
#include "core/protocol/record/batch_view.h"
#include "core/replication/replica/data_directories.h"
#include "core/replication/replica/replica_log.h"
#include "core/storage/remote/rules.h"

namespace ottla {

std::string_view text(ReplicaState state) {
  switch (state) {
    case ReplicaState::loading: return "loading";
    case ReplicaState::leading: return "leading";
    case ReplicaState::following: return "following";
    case ReplicaState::failed: return "failed";
  }
  OTTLA_UNREACHABLE("a state without a text");
}

bool ReplicaContext::is_leader_uncertain(const PartitionImage& partition) const {
  if (health.cut_off_from.empty()) return false;
  const auto is_cut_off_from = [this](BrokerId id) { return std::ranges::binary_search(health.cut_off_from, id); };
  if (partition.leader != self) return is_cut_off_from(partition.leader);
  return std::ranges::any_of(partition.isr(), is_cut_off_from) || std::ranges::any_of(partition.elr(), is_cut_off_from);
}

Replica::Replica(ReplicaContext& context, Log& log, const TopicId& topic_id, size_t slot)
    : context_(context), log_(log), topic_id_(topic_id), slot_(slot), high_watermark_(log.log_start()) {}

Replica::~Replica() = default;

ReplicaState Replica::state() const {
  if (!failure_reason_.empty()) return ReplicaState::failed;
  switch (log_.state()) {
    case LogState::quarantined:
    case LogState::offline: return ReplicaState::failed;
    case LogState::ready: break;
    default: return ReplicaState::loading;
  }
  if (awaits_successor()) return ReplicaState::loading;
  return is_leader() ? ReplicaState::leading : ReplicaState::following;
}

bool Replica::awaits_successor() const {
  return log_.may_lack_records() && as_leader_ != nullptr && log_.state() == LogState::ready;
}

ErrorCode Replica::check_leader(LeaderEpoch claimed) const {
  if (state() == ReplicaState::failed) return ErrorCode::kafka_storage_error;
  // The partition only seems to be empty, and a consumer must not reset its position.
  if (remote_ != nullptr && is_leader() && remote_->is_unexplored()) return ErrorCode::kafka_storage_error;
  if (claimed != kNoLeaderEpoch) {
    if (claimed < leader_epoch_) return ErrorCode::fenced_leader_epoch;
    // Clients wait at a broker that does not know their epoch yet. An isolated one will not learn it.
    if (claimed > leader_epoch_)
      return context_.health.cut_off_from.empty() ? ErrorCode::unknown_leader_epoch : ErrorCode::not_leader_or_follower;
  }
  return is_leader() && !awaits_successor() && !is_leader_uncertain_ ? ErrorCode::none
                                                                     : ErrorCode::not_leader_or_follower;
}

bool Replica::has_min_isr() const { return as_leader_ != nullptr ? as_leader_->has_min_isr() : in_isr_; }

LogResult<AppendedBatch> Replica::append(LeaderAppend append) {
  if (!is_leader() || !ready()) return Failure(LogError::not_ready);
  OTTLA_ASSERT(as_follower_ == nullptr);
  append.epoch = leader_epoch_;
  OTTLA_TRY(const AppendedBatch appended, log_.appender.append_as_leader(append));
  if (!appended.duplicate) on_appended({&append, 1}, {&appended, 1});
  return appended;
}

size_t Replica::append_together(std::span<LeaderAppend> appends, std::span<AppendedBatch> appended) {
  if (!is_leader() || !ready()) return 0;
  for (LeaderAppend& append : appends) append.epoch = leader_epoch_;
  const size_t count = log_.appender.append_together(appends, appended);
  if (count > 0) on_appended(appends.first(count), appended.first(count));
  return count;
}

// The leader's tail does not get them, because it cannot have gaps. Followers are sent what the page cache has.
LogResult<> Replica::append_mirrored(BytesView batches, Timestamp now) {
  if (!is_leader() || !ready()) return Failure(LogError::not_ready);
  BytesBuffer stamped(batches.size());
  stamped.append(batches);
  for (size_t at = 0; at < batches.size();) {
    const size_t size = BatchView::first_of(batches.from(at)).value().size();
    set_leader_epoch({stamped.data() + at, size}, leader_epoch_);
    at += size;
  }
  const LogResult<> appended = log_.appender.append_as_follower(stamped.freeze(), now);
  on_log_grown(batches.size());
  return appended;
}

void Replica::on_appended(std::span<const LeaderAppend> appends, std::span<const AppendedBatch> appended) {
  if (as_leader_ != nullptr) as_leader_->on_appended(appends, appended);
  size_t size = 0;
  for (const LeaderAppend& append : appends) size += append.batch.size();
  on_log_grown(size);
}

void Replica::on_log_grown(size_t size) {
  constexpr size_t kCatchUpCreditMax = 16 * limits::kMiB;
  const size_t count = as_leader_ == nullptr ? 0 : as_leader_->catching_up_count();
  context_.catch_up_credit = std::min(context_.catch_up_credit + count * size, kCatchUpCreditMax);
  mark_changed();
  advance_high_watermark();
}

DiskState Replica::disk_state() const {
  const size_t directory = directory_of(number());
  return directory < context_.disks.size() ? context_.disks[directory] : DiskState::usable;
}

bool Replica::waits_for_space() const {
  if (in_isr_ || disk_state() == DiskState::usable) return false;
  return is_isr_large_enough_ || (disk_state() == DiskState::critical && !is_internal_topic(partition().topic));
}

Offset Replica::readable_end(Isolation isolation) const {
  switch (isolation) {
    case Isolation::uncommitted: return high_watermark_;
    case Isolation::committed: return last_stable_offset();
    case Isolation::log_end: return log_.log_end();
  }
  OTTLA_UNREACHABLE("an isolation without an end");
}

LogResult<Offset> Replica::delete_records(Offset offset) {
  if (!is_leader() || !ready()) return Failure(LogError::not_ready);
  if ((offset == Offset(-1) || offset > high_watermark_) && !is_high_watermark_current())
    return Failure(LogError::not_ready);
  if (offset == Offset(-1)) offset = high_watermark_;
  if (offset < Offset(0) || offset > high_watermark_) return Failure(LogError::offset_out_of_range);
  if (offset <= log_start()) return log_start();
  if (is_tiered()) {
    wanted_log_start_ = std::max(wanted_log_start_, offset);
  } else {
    OTTLA_TRY_DONE(log_.segments.raise_log_start(offset));
  }
  mark_changed();
  return offset;
}

Offset Replica::local_start_max() const {
  if (!is_tiered()) return high_watermark_;
  return std::min(remote::local_start_max(remote_.get(), local_start()), high_watermark_);
}

// Raising the local start fails only during a shutdown.
void Replica::drop_uploaded_records() {
  OTTLA_ASSERT(is_tiered() && is_leader() && ready());
  (void)log_.segments.raise_log_start(local_start_max()).ok();
}

// An earlier leader may have committed a deletion, and have stopped before it reached this log.
void Replica::follow_remote_start() {
  if (remote_ == nullptr || !is_leader() || !ready()) return;
  (void)log_.segments.raise_log_start(std::min(remote_->start, high_watermark_)).ok();
}

remote::LogVerdict Replica::bucket_verdict() const {
  if (remote_ == nullptr || !is_leader() || epoch_begun_ || log_.state() != LogState::ready || awaits_successor())
    return remote::LogVerdict::keep;
  const LeaderEpoch epoch = log_.epochs().at(std::min(log_end(), remote_->end()) - 1);
  return remote::judge_leader_log(*remote_, {local_start(), log_end(), epoch});
}

ReplicatedLog& Replica::replicated() {
  if (replicated_ == nullptr) replicated_ = std::make_unique<ReplicaLog>(*this);
  return *replicated_;
}

void Replica::notify_state_machine() {
  if (replicated_ != nullptr) replicated_->notify_observer();
}

void Replica::apply_image(const PartitionImage& image, const TopicSettings& settings, RemoteLogPtr remote) {
  OTTLA_ASSERT(image.leader_epoch >= leader_epoch_, image.leader_epoch, leader_epoch_);
  const bool is_new_epoch = image.leader_epoch > leader_epoch_ || image.leader != leader_;
  if (is_new_epoch) epoch_begun_ = false;
  if (is_new_epoch || !settings.log->tiering.has_value()) wanted_log_start_ = Offset(0);
  if (is_new_epoch) log_start_check_ = 0;
  const bool is_deleting = remote != nullptr && wanted_log_start_ > log_start() && remote->start > log_start();
  remote_ = std::move(remote);
  is_leader_uncertain_ = context_.is_leader_uncertain(image);
  last_unclean_epoch_ = image.last_unclean_epoch;
  leader_ = image.leader;
  leader_epoch_ = image.leader_epoch;
  partition_epoch_ = image.partition_epoch;
  in_isr_ = std::ranges::find(image.isr(), context_.self) != image.isr().end();
  is_isr_large_enough_ =
      image.isr().size() >= effective_min_isr(settings.min_isr, image.replicas().size(), image.adding().size());
  update_role(image, is_new_epoch, settings.min_isr);
  // With its stream open, the leader would ask again and again to add it to the ISR.
  if (as_follower_ != nullptr && waits_for_space()) as_follower_->on_disconnect(context_.now);
  log_.set_settings(settings.log);
  mark_changed();
  advance_high_watermark();
  begin_epoch();
  follow_remote_start();
  if (is_deleting) log_start_check_ = request_leadership_check();
}

void Replica::on_log_notice(std::optional<JobId> job) {
  mark_changed();
  if (job.has_value() && replicated_ != nullptr) replicated_->job_ended(*job);
  if (job.has_value() && as_leader_ != nullptr) as_leader_->job_ended(*job);
  if (as_follower_ != nullptr) as_follower_->on_log_notice(context_.now);
  begin_epoch();
  advance_high_watermark();
  follow_remote_start();
  // The leader may have deleted what this broker had, or lack records that were acknowledged.
  if (as_follower_ != nullptr && ready()) {
    high_watermark_ = std::clamp(high_watermark_, log_.log_start(), log_.log_end());
  }
}

// Happens as soon as the log is ready. If the log has an epoch above the image's, then the metadata log is not the one
// that this log was written under, and it is not safe to write to it.
void Replica::begin_epoch() {
  const bool leader_has_begun = as_leader_ == nullptr || as_leader_->has_begun();
  if ((epoch_begun_ && leader_has_begun) || log_.state() != LogState::ready || awaits_successor()) return;
  if (bucket_verdict() != remote::LogVerdict::keep) return context_.diverged.push_back(number());
  // What readers have seen before a restart they see after it, even if the ISR is too small now.
  high_watermark_ = std::clamp(std::max(high_watermark_, log_.last_high_watermark()), log_.log_start(), log_.log_end());
  if (is_leader() && !epoch_begun_) {
    if (const auto begun = log_.segments.begin_epoch(leader_epoch_); !begun.ok()) {
      if (begun.error() == LogError::epoch_too_old) {
        failure_reason_ = "the log has leader epoch " + std::to_string(log_.epochs().latest().value()) +
                          ", but the metadata is at epoch " + std::to_string(leader_epoch_.value());
      }
      return;
    }
    epoch_start_ = log_.log_end();
    // Everything in the bucket was committed, and consumers may have read it there.
    if (remote_ != nullptr && remote_->upload_offset() > high_watermark_)
      raise_high_watermark(remote_->upload_offset());
    log_.durability.set_complete();  // it is the only replica
  }
  if (as_leader_ != nullptr)
    as_leader_->begin_epoch(epoch_start_, local_state());  // perhaps late: replicas were added to a single one
  epoch_begun_ = true;
  advance_high_watermark();
}

void Replica::advance_high_watermark() {
  if (!is_leader() || !ready()) return;
  Offset least = log_.durable_end();
  if (as_leader_ != nullptr) least = as_leader_->next_high_watermark(local_state());
  // The leader's own log bounds the high watermark through the ISR. If faulty metadata leave the leader out of that,
  // only the followers' reports are left, and those are input.
  if (!in_isr_) least = std::min(least, log_.log_end());
  if (least > high_watermark_) raise_high_watermark(least);
}

// The high watermark falls in only two places, begin_epoch() and a follower's on_log_notice(), when the log has become
// shorter. What a load finds comes from the disk, so nothing is asserted there.
void Replica::raise_high_watermark(Offset offset) {
  OTTLA_ASSERT(offset > high_watermark_, offset, high_watermark_);
  OTTLA_ASSERT(offset <= log_.log_end(), offset, log_.log_end());
  high_watermark_ = offset;
  log_.advance_high_watermark(offset);
}

void Replica::mark_changed() {
  if (std::exchange(changed_, true)) return;
  context_.changed.push_back(number());
}

// --- Replication, as the leader or as a follower

void Replica::update_role(const PartitionImage& image, bool is_new_epoch, int32_t min_isr) {
  const PartitionIndex index = partition().partition;
  if (!is_leader() || image.replicas().size() == 1) {
    as_leader_.reset();
  } else {
    if (as_leader_ == nullptr)
      as_leader_ = std::make_unique<PartitionLeader>(context_.self, topic_id_, index, context_.tails);
    for (const IsrUpdate& update : as_leader_->apply_image(image, min_isr))
      context_.isr_changes.add(partition(), leader_epoch_, update, image.isr().size(), context_.now);
  }
  if (is_leader() || leader_ == kNoBroker) {
    as_follower_.reset();
  } else if (is_new_epoch || as_follower_ == nullptr) {
    as_follower_ = std::make_unique<PartitionFollower>(leader_, leader_epoch_, topic_id_, index);
  }
  // At most one role, and it is the one that the image gives.
  OTTLA_ASSERT(as_leader_ == nullptr || as_follower_ == nullptr);
  OTTLA_ASSERT(as_leader_ == nullptr || is_leader(), leader_);
  OTTLA_ASSERT(as_follower_ == nullptr || as_follower_->follows(leader_, leader_epoch_), leader_, leader_epoch_);
}

PartitionLeader::LocalState Replica::local_state() const {
  return {.ends = {.log_end = log_.log_end(), .synced_end = log_.durability.synced_end()},
          .log_start = log_.log_start(),
          .high_watermark = high_watermark_,
          .persisted = log_.settings().persisted,
          .now = context_.now};
}

void Replica::on_timer(Instant at) {
  if (timer_ != at) return;
  timer_ = Instant::never();
  // The follower's request is sent at the end of the turn.
  if (as_follower_ != nullptr && ready() && as_follower_->next_deadline() <= context_.now) mark_changed();
  if (has_other_replicas()) poll();
}

void Replica::poll() {
  const bool resigns = as_leader_ != nullptr && (state() == ReplicaState::failed || awaits_successor());
  if (!ready() && !resigns) return;  // the log's notice comes here again
  Instant next = as_follower_ == nullptr ? Instant::never() : as_follower_->next_deadline();
  if (as_leader_ != nullptr) {
    if (resigns) next = as_leader_->resign(context_.now);
    if (!resigns)
      as_leader_->maybe_alter_isr(local_state(), context_.isr_timeouts, context_.windows, context_.stopping_brokers);
    if (auto request = as_leader_->take_request(context_.now)) {
      context_.alter_isr_requests.push_back(std::move(*request));
      // A follower in the pending ISR has to confirm leadership checks, and gets the other window.
      mark_changed();
    }
    if (!resigns) next = as_leader_->next_deadline(context_.isr_timeouts);
  }
  if (next > context_.now && next < timer_) context_.timers.emplace(timer_ = next, number());
}

// Streams stay open while the log is written again after a failed sync, and a follower reports its progress only once.
void Replica::on_progress(BrokerId follower, const ReplicationProgress::Partition& progress) {
  if (as_leader_ == nullptr) return;
  const uint64_t confirmed = as_leader_->confirmed_leadership_check();
  if (!as_leader_->on_progress(follower, progress, local_state())) return;
  const Offset before = high_watermark_;
  if (ready()) advance_high_watermark();
  if (high_watermark_ > before || as_leader_->confirmed_leadership_check() > confirmed) return mark_changed();
  if (ready()) poll();  // the follower may join
}

// A refusal shrinks the maximal ISR. No image follows it, and perhaps no other write.
void Replica::on_alter_isr_result(const AlterIsrRequest& request, AlterIsrResult result) {
  if (as_leader_ == nullptr || leader_epoch_ != request.leader_epoch) return;
  as_leader_->on_alter_isr_result(request.partition_epoch, result, context_.now);
  mark_changed();
  advance_high_watermark();
}

bool Replica::recompute() {
  const std::pair before(high_watermark_, ready());
  begin_epoch();
  advance_high_watermark();
  // The time that a lagging follower gets depends on its link, which the leader samples and does not watch.
  if (as_leader_ == nullptr || !as_leader_->has_lagging_follower()) mark_changed();
  return before != std::pair(high_watermark_, ready());
}

uint64_t Replica::request_leadership_check() {
  if (as_leader_ == nullptr) return 0;
  mark_changed();
  return as_leader_->request_leadership_check();
}

void Replica::on_batches(BrokerId leader, const ReplicationBatches::Partition& data) {
  if (as_follower_ == nullptr || as_follower_->leader() != leader) return;
  if (!ready()) return as_follower_->on_disconnect(context_.now);
  mark_changed();
  OTTLA_ASSERT(!is_leader());
  if (waits_for_space()) return as_follower_->on_disconnect(context_.now);
  if (!as_follower_->on_batches(data, log_, context_.wall, context_.now)) return;
  if (const Offset end = std::min(data.high_watermark, log_.log_end()); end > high_watermark_)
    raise_high_watermark(end);
  if (log_.log_end() >= data.high_watermark) log_.durability.set_complete();
  follow_log_start(data.log_start);
}

// This fails only during a shutdown. The follower then confirms no leadership check that came with this log start.
void Replica::follow_log_start(Offset leader_start) {
  (void)log_.segments.raise_log_start(std::min(leader_start, high_watermark_)).ok();
}

void Replica::on_response(BrokerId leader, const ReplicationResponse::Partition& response) {
  if (as_follower_ == nullptr || as_follower_->leader() != leader) return;
  if (!ready()) return as_follower_->on_disconnect(context_.now);  // the response may have ended the stream
  OTTLA_ASSERT(!is_leader());                                      // a leader's log is never truncated
  mark_changed();
  if (!as_follower_->may_truncate(response, log_, high_watermark_, last_unclean_epoch_, context_.now)) {
    context_.diverged.push_back(number());
    return as_follower_->on_disconnect(context_.now);
  }
  as_follower_->on_response(response, log_, context_.now);
  // Retention has to free this disk, too.
  if (!ready() || !waits_for_space() || response.log_start <= log_.log_start()) return;
  if (needs_full_truncation(log_.log_start(), log_.log_end(), response.log_start)) {
    if (log_.loader.restart_at(response.log_start).ok()) as_follower_->on_disconnect(context_.now);
  } else {
    follow_log_start(response.log_start);
  }
}

void Replica::on_disconnect(BrokerId broker) {
  if (as_leader_ != nullptr && as_leader_->close(broker)) mark_changed();
  if (as_follower_ == nullptr || as_follower_->leader() != broker) return;
  as_follower_->on_disconnect(context_.now);
  mark_changed();
}

}  // namespace ottla
