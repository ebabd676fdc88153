#include "core/broker/tiering/partition_task.h"

#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/handles/topics.h"
#include "core/replication/replica/replica_manager.h"
#include "core/storage/cleanup/retention.h"
#include "core/storage/remote/plans.h"
#include "core/storage/remote/rules.h"

namespace ottla {
namespace {

bool may_write_bucket(const RemoteLog* log) {
  return log != nullptr && log->state == RemoteLogState::owned && !log->is_halted();
}

}  // namespace

// The first scrub comes at a random time, so that the partitions of a broker do not all list their folders at once.
RemoteLogTask::RemoteLogTask(TieringContext& context, const Replica& leader)
    : context_(context), log_(leader.number()), epoch_(leader.leader_epoch()), name_(leader.partition().text()) {
  std::array<uint8_t, 1> share{};
  context_.broker.entropy->fill(share);
  next_scrub_ = now() + context_.milliseconds(settings::kRemoteScrubIntervalMs) / 256 * (share[0] + 1);
  // The epoch of an attached partition begins with an adoption, and the next one must not follow at once.
  const RemoteLog* log = leader.remote().get();
  if (log != nullptr && log->state == RemoteLogState::attached && context_.reader.find_root(*log) != nullptr)
    next_inspection_ = now() + context_.milliseconds(settings::kRemoteTaskIntervalMs);
  request_visit();
}

RemoteLogTask::~RemoteLogTask() {
  context_.timers.erase({timer_, log_});
  context_.sweeps.erase(log_);
}

bool RemoteLogTask::belongs_to(const Replica& replica) const {
  const RemoteLogPtr& log = replica.remote();
  return replica.leader_epoch() == epoch_ && (seen_ == nullptr || (log != nullptr && log->folder == seen_->folder));
}

void RemoteLogTask::on_replica_changed(Replica& replica) {
  if (replica.as_leader() != nullptr && replica.as_leader()->take_new_copy() &&
      context_.broker.settings->get(settings::kFollowerFetchLastTiered)) {
    fast_move_end_ = replica.last_stable_offset();
    request_visit();
  }
  const bool is_leading = replica.ready() && replica.is_high_watermark_current();
  if (is_leading != was_leading_ || replica.remote() != seen_ || replica.wanted_log_start() > seen_wanted_start_)
    request_visit();
  if (round_ != nullptr) round_->continue_upload();
}

void RemoteLogTask::request_visit() {
  if (!std::exchange(is_due_, true)) context_.due.push_back(log_);
}

void RemoteLogTask::request_inspection() {
  next_inspection_ = std::min(next_inspection_, now() + context_.milliseconds(settings::kRemoteBackoffMs));
  request_visit();
}

void RemoteLogTask::set_timer(Instant at) {
  context_.timers.erase({timer_, log_});
  context_.timers.emplace(timer_ = at, log_);
}

void RemoteLogTask::visit() {
  is_due_ = false;
  if (const Replica* replica = context_.replicas.find(log_)) {
    const RemoteLog* log = replica->remote().get();
    if (log != nullptr && seen_ != nullptr && log->state != seen_->state) {
      next_inspection_ = now();
      round_failures_ = {};
    }
    seen_ = replica->remote();
    seen_wanted_start_ = replica->wanted_log_start();
    was_leading_ = replica->ready() && replica->is_high_watermark_current();
  }
  if (!may_write_bucket(seen_.get())) {
    sweep_.reset();
    sweep_scope_.reset();
    context_.sweeps.erase(log_);
  }
  if (round_ != nullptr && round_->outcome().has_value()) take_outcome();
  if (Replica* replica = context_.find_leader(log_, epoch_)) run(*replica);
  Instant next = now() + context_.milliseconds(settings::kRemoteTaskIntervalMs);
  for (const Instant at : {next_commit_, next_inspection_, round_failures_.retry_at, sweep_failures_.retry_at}) {
    if (at > now()) next = std::min(next, at);
  }
  set_timer(next);
}

void RemoteLogTask::run(Replica& replica) {
  if (replica.remote() == nullptr) return create_record(replica);
  if (!replica.is_read_only()) raise_log_start(replica);
  report_missing(replica);
  drop_local_records(replica);
  if (round_ == nullptr && is_round_due(replica) && now() >= round_failures_.retry_at) {
    if (context_.bucket == nullptr) {
      context_.note_failure(round_failures_, name_, "this node has no ottla.remote.url");
    } else if (!std::exchange(is_round_queued_, true)) {
      context_.round_queue.push_back(log_);
    }
  }
  if (sweep_scope_.has_value() && !sweep_.has_value() && now() >= sweep_failures_.retry_at &&
      !std::exchange(is_sweep_queued_, true))
    context_.sweep_queue.push_back(log_);
}

// --- The record

void RemoteLogTask::create_record(const Replica& replica) {
  const PartitionIndex index = replica.partition().partition;
  const Offset start = replica.local_start();
  if (is_committing_ || now() < next_commit_) return;
  // A topic that was taken over keeps its source's place in the bucket, or an attach would miss the added partitions.
  const RemoteLogPtr of_first = context_.broker.image->remote_log(replica.topic_id(), PartitionIndex(0));
  TopicId place = replica.topic_id();
  if (const RemoteLog* first = of_first.get()) place = first->folder.topic;
  commit(replica, RemoteLogChange::Kind::create,
         {.topic = replica.topic_id(),
          .index = index,
          .folder = {place, index, Uuid::random(*context_.broker.entropy)},
          .start = start,
          .root = {.upload = {.end = start}, .start = start, .all = {.end = start}, .oldest = {.end = start}}});
}

void RemoteLogTask::raise_log_start(const Replica& replica) {
  if (is_committing_ || now() < next_commit_) return;
  const RemoteLog& log = *replica.remote();
  Offset start = replica.wanted_log_start();
  // Below a gap, retention would decide without knowing whether the missing records are kept elsewhere.
  if (may_write_bucket(&log) && replica.local_start() <= log.upload_offset()) {
    const remote::RootPtr root = context_.reader.find_root(log);
    const std::vector<SegmentInfo> local =
        remote::segments_between(replica.log(), log.upload_offset(), replica.log_end());
    // Nothing is older than 1970.
    const Timestamp wall = context_.is_clock_trusted ? context_.broker.wall : Timestamp::from_ms(0);
    Offset expired_end =
        remote::plan_log_start({log, root == nullptr ? std::vector<RemoteSpan>() : root->spans(), local,
                                replica.high_watermark(), wall, replica.log().segments.record_ages()},
                               replica.log().settings().tiering->retention);
    if (now() < next_local_expiry_) expired_end = std::min(expired_end, log.upload_offset());
    if (expired_end > log.upload_offset())
      next_local_expiry_ = now() + context_.milliseconds(settings::kRemoteTaskIntervalMs);
    start = std::max(start, expired_end);
  }
  if (start <= log.start) return;
  RemoteLog changed = log;
  changed.start = start;
  commit(replica, RemoteLogChange::Kind::raise_start, std::move(changed));
}

// The record keeps the finding, because the next leader's first scrub may be a day away.
void RemoteLogTask::report_missing(const Replica& replica) {
  if (new_missing_ == replica.remote()->missing) new_missing_.reset();
  if (!new_missing_.has_value() || is_committing_ || now() < next_commit_) return;
  RemoteLog changed = *replica.remote();
  changed.missing = *new_missing_;
  commit(replica, RemoteLogChange::Kind::set_missing, std::move(changed));
}

void RemoteLogTask::commit(const Replica& replica, RemoteLogChange::Kind kind, RemoteLog changed) {
  is_committing_ = true;
  const int64_t version = changed.version();
  context_.commit(lifetime_, {kind, std::move(changed), replica.leader_epoch(), version}, [this](ErrorCode error) {
    is_committing_ = false;
    // A refusal means that this broker's image is stale.
    if (error != ErrorCode::none) next_commit_ = now() + context_.milliseconds(settings::kRemoteBackoffMs);
    request_visit();
  });
}

// A full disk and a new replica do not wait for local retention.
void RemoteLogTask::drop_local_records(Replica& replica) {
  if (fast_move_end_.has_value() && (replica.as_leader() == nullptr || !may_write_bucket(replica.remote().get())))
    fast_move_end_.reset();
  const bool helps_copy =
      fast_move_end_.has_value() && replica.as_leader()->uncopied_start() < replica.local_start_max();
  if (helps_copy || context_.replicas.has_full_replica(replica)) replica.drop_uploaded_records();
  if (fast_move_end_.has_value() &&
      std::max(replica.remote()->upload_offset(), replica.as_leader()->uncopied_start()) >= *fast_move_end_)
    fast_move_end_.reset();
}

// --- Rounds

std::optional<Offset> RemoteLogTask::plan_upload(const Replica& replica) {
  const Log& log = replica.log();
  const Offset from = std::max(replica.remote()->upload_offset(), replica.local_start());
  const Offset stable = replica.last_stable_offset();
  const std::vector<SegmentInfo> waiting = remote::segments_between(log, from, stable);
  waiting_since_ = waiting.empty() ? Instant::never() : std::min(waiting_since_, now());
  if (waiting.empty()) return std::nullopt;
  const Timestamp wall = context_.broker.wall;
  const Offset expired_end =
      plan_retention(segment_infos(log), log.log_start(), stable, log.settings(), wall).log_start;
  // The segment in which the last stable offset lies is not whole yet.
  const size_t open = std::min(log.segments.index_at(stable), log.segments.count() - 1);
  const Offset closed_end = std::min(log.segments[open].base(), stable);
  const bool may_be_small = now() >= next_small_upload_;
  const Offset urgent_end =
      std::min(context_.replicas.has_full_replica(replica) ? stable : expired_end, may_be_small ? stable : closed_end);
  return remote::plan_upload(
      {.waiting = waiting,
       .closed_end = closed_end,
       .urgent_end = std::max(urgent_end, fast_move_end_.value_or(from)),
       .waiting_time = now() - waiting_since_ + log.segments.added_age(from),
       .wall = wall,
       .size_due = context_.broker.settings->get(settings::kRemoteUploadBytes),
       .time_due = may_be_small ? std::optional(context_.milliseconds(settings::kRemoteUploadMs)) : std::nullopt},
      *log.settings().tiering);
}

bool RemoteLogTask::is_round_due(const Replica& replica) {
  const RemoteLog& log = *replica.remote();
  const bool has_upload = may_write_bucket(&log) && plan_upload(replica).has_value();
  behind_since_ = has_upload ? std::min(behind_since_, now()) : Instant::never();
  if (has_upload || now() >= next_inspection_) return true;
  return may_write_bucket(&log) &&
         (log.version() == 0 || log.start > log.root.start || replica.local_start() > log.upload_offset() ||
          now() >= next_scrub_ || describe_topic(replica).crc() != log.root.topic_crc);
}

// The retention is written even if it is the cluster's default. A cluster that takes the folder over may have another
// default, which would delete the history.
remote::TopicDescription RemoteLogTask::describe_topic(const Replica& replica) const {
  const MetadataImage& image = *context_.broker.image;
  const TopicImage* topic = image.find_topic(replica.topic_id());
  const ConfigMap* own = image.configs(ConfigResource::Type::topic, replica.partition().topic);
  ConfigMap configs = own == nullptr ? ConfigMap() : *own;
  std::erase_if(configs, [](const auto& entry) {
    return entry.first.starts_with("ottla.mirror.") || entry.first.ends_with(".replication.throttled.replicas");
  });
  const RetentionLimits& retention = replica.log().settings().tiering->retention;
  configs.try_emplace(std::string(settings::kRetentionMs.name), std::to_string(retention.ms));
  configs.try_emplace(std::string(settings::kRetentionBytes.name), std::to_string(retention.size));
  return {.name = replica.partition().topic,
          .partition_count = topic == nullptr ? 0 : static_cast<int32_t>(topic->partitions.size()),
          .settings = {configs.begin(), configs.end()}};
}

void RemoteLogTask::begin_round() {
  is_round_queued_ = false;
  const Replica* replica = context_.find_leader(log_, epoch_);
  if (round_ != nullptr || context_.bucket == nullptr || replica == nullptr || replica->remote() == nullptr) return;
  const RemoteLog& log = *replica->remote();
  const std::optional<Offset> end = may_write_bucket(&log) ? plan_upload(*replica) : std::nullopt;
  uploads_all_ = end == replica->last_stable_offset();
  round_began_ = now();
  if (uploads_all_) next_small_upload_ = now() + context_.milliseconds(settings::kRemoteTaskIntervalMs);
  round_ = std::make_unique<RemoteRound>(context_, *replica, end.value_or(Offset(0)), describe_topic(*replica),
                                         [this] { request_visit(); });
}

void RemoteLogTask::continue_upload() {
  if (round_ != nullptr) round_->continue_upload();
}

void RemoteLogTask::take_outcome() {
  RemoteRound::Outcome outcome = std::move(*round_->outcome());
  round_.reset();
  if (uploads_all_ && !outcome.own_roots.has_value()) next_small_upload_ = now();
  is_source_empty_ = outcome.is_source_empty;
  if (!outcome.error.empty()) return context_.note_failure(round_failures_, name_, std::move(outcome.error));
  round_failures_ = {};
  const Duration interval = context_.milliseconds(settings::kRemoteTaskIntervalMs);
  if (!outcome.own_roots.has_value() || !may_write_bucket(seen_.get())) {
    next_inspection_ = outcome.is_outdated ? now() : now() + interval;
    return;
  }
  next_inspection_ = Instant::never();
  if (uploads_all_) waiting_since_ = std::max(waiting_since_, round_began_);
  roots_ = std::move(*outcome.own_roots);
  const auto want = [this](Scope scope) { sweep_scope_ = std::max(sweep_scope_.value_or(scope), scope); };
  const auto is_garbage = [this](const UploadId& root) {
    return root != seen_->root.upload && remote::may_sweep(*seen_, root);
  };
  if (std::ranges::any_of(roots_, is_garbage)) want(Scope::roots);
  if (seen_->root.start > swept_start_) want(Scope::expired);
  if (now() < next_scrub_) return;
  want(Scope::everything);
  next_scrub_ = now() + context_.milliseconds(settings::kRemoteScrubIntervalMs);
}

// --- Sweeps

void RemoteLogTask::begin_sweep() {
  is_sweep_queued_ = false;
  const Replica* replica = context_.find_leader(log_, epoch_);
  if (sweep_.has_value() || !sweep_scope_.has_value() || replica == nullptr ||
      !may_write_bucket(replica->remote().get()))
    return;
  const RemoteLogPtr& log = replica->remote();
  auto job = std::make_unique<remote::Sweep>(*context_.bucket, log, roots_, *std::exchange(sweep_scope_, std::nullopt),
                                             context_.reader.find_root(*log));
  context_.sweeps.insert(log_);
  context_.run(sweep_.emplace(), std::move(job), [this, log](const remote::Sweep& ended) { on_swept(*log, ended); });
}

void RemoteLogTask::on_swept(const RemoteLog& swept, const remote::Sweep& job) {
  sweep_.reset();
  context_.sweeps.erase(log_);
  request_visit();
  if (job.error().has_value()) {
    sweep_scope_ = std::max(sweep_scope_.value_or(job.scope()), job.scope());
    return context_.note_failure(sweep_failures_, name_, job.error()->text);
  }
  sweep_failures_ = {};
  if (job.scope() >= Scope::expired) swept_start_ = swept.root.start;
  if (job.scope() == Scope::everything) new_missing_ = job.missing();
}

// --- For tests and operators

bool RemoteLogTask::catch_up() {
  visit();
  const bool is_failing = round_failures_.count > 0 || context_.bucket == nullptr;
  const bool is_busy = is_committing_ || (!is_failing && (round_ != nullptr || is_round_queued_));
  return context_.find_leader(log_, epoch_) != nullptr && seen_ != nullptr && !is_busy;
}

RemoteLogTask::Status RemoteLogTask::status() const {
  constexpr Duration kStallTime = Duration::from_s(30);
  Status status{.behind_time = behind_since_ == Instant::never() ? Duration() : now() - behind_since_,
                .is_source_empty = is_source_empty_};
  if (seen_ != nullptr && seen_->has_missing_objects()) {
    status.missing =
        "objects with offsets from " + std::to_string(std::max(seen_->missing.start, seen_->start).value()) + " to " +
        std::to_string(seen_->missing.end.value() - 1) + " are missing in " + remote::data_folder(seen_->folder);
  }
  if (const Replica* replica = context_.replicas.find(log_); replica != nullptr && replica->ready()) {
    const Offset from = replica->remote() == nullptr ? Offset(0) : replica->remote()->upload_offset();
    status.waiting_size = remote::total_size(
        remote::segments_between(replica->log(), std::max(from, replica->local_start()), replica->log_end()));
  }
  if (round_failures_.are_lasting()) {
    status.failure = round_failures_.last;
  } else if (round_ != nullptr && round_->stall_time() >= kStallTime) {
    status.failure = "the store has not responded for " + std::to_string(round_->stall_time().s()) + " seconds";
  } else if (sweep_failures_.are_lasting()) {
    status.failure = sweep_failures_.last;
  }
  return status;
}

}  // namespace ottla
