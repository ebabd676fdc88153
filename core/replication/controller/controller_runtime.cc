#include "core/replication/controller/controller_runtime.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/limits/units.h"
#include "core/metadata/snapshot.h"
#include "core/protocol/record/batch_view.h"

namespace ottla {

namespace {

constexpr Duration kReconcileInterval = Duration::from_s(1);
constexpr Duration kPositionsInterval = Duration::from_s(1);
constexpr Duration kPropagationMax = Duration::from_s(20);  // until all brokers have a security change, or are fenced
constexpr Duration kAnnouncementMax = Duration::from_ms(500);  // until all brokers know new partitions
// The maximum size of one read from the metadata log.
constexpr int64_t kReadSizeMax = 64 * limits::kKiB;
constexpr int64_t kReadBytesPerWork = 16;  // a record has at least twice as many
// Publishing a changed partition frees a chunk of the image before, and the node's modules look at it.
constexpr size_t kPublishingWork = 2;

// How long a request may wait for its commit. Requests of brokers have no timeout and are repeated at once.
constexpr int64_t kBrokerRequestTimeoutMs = 30'000;
constexpr int64_t kTimeoutMinMs = 1'000;  // some clients send 0 and mean "not long"
Duration timeout_of(const ControllerRequest& request) {
  const auto* forwarded = std::get_if<ForwardedRequest>(&request.what);
  return Duration::from_ms(forwarded == nullptr ? kBrokerRequestTimeoutMs
                                                : std::max(forwarded->timeout_ms, kTimeoutMinMs));
}

// CreateAcls, DeleteAcls or AlterUserScramCredentials. One that is repeated writes nothing, and waits as the first did.
bool changes_security(const ControllerRequest& request) {
  const auto* forwarded = std::get_if<ForwardedRequest>(&request.what);
  return forwarded != nullptr && (forwarded->api_key == 30 || forwarded->api_key == 31 || forwarded->api_key == 51);
}

// A client's CreateTopics or CreatePartitions. One that finds the topic waits, too: another client has just created it.
bool asks_for_partitions(const ControllerRequest& request) {
  const auto* forwarded = std::get_if<ForwardedRequest>(&request.what);
  return forwarded != nullptr && !forwarded->is_internal && (forwarded->api_key == 19 || forwarded->api_key == 37);
}

// What it costs to publish the delta. Those who get all partitions of a new topic or of a first image must themselves
// continue in later turns.
int64_t publishing_work(const MetadataDelta& delta) {
  size_t partition_count = 0;
  for (const TopicChange& change : delta.topics()) {
    if (change.before != nullptr) partition_count += change.partitions.size();
  }
  return static_cast<int64_t>(1 + delta.topics().size() + partition_count * kPublishingWork);
}

// What it costs to free the parts of the image before the delta that the next one does not share.
int64_t freeing_work(const MetadataDelta& delta) {
  constexpr size_t kFreedPerWork = 16;
  size_t count = 0;
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) count += kFreedPerWork + change.before->partitions.size();
  }
  if (!delta.shares_parts()) count = kFreedPerWork * delta.before()->topic_count() + delta.before()->partition_count();
  return static_cast<int64_t>(count / kFreedPerWork);
}

}  // namespace

ControllerRuntime::ControllerRuntime(const Options& options, Instant now, Timestamp wall)
    : options_(options),
      now_(now),
      wall_(wall),
      log_(*options.log),
      committed_image_(MetadataImage::empty()),
      published_image_(committed_image_),
      operation_budget_(options.turn_work_max),
      read_budget_(options.turn_work_max),
      publish_budget_(options.turn_work_max),
      sessions_(Duration::from_ms(options.node->get(settings::kBrokerSessionTimeoutMs)), now) {
  log_.observe(this);
}

ControllerRuntime::~ControllerRuntime() { log_.observe(nullptr); }

void ControllerRuntime::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  operation_budget_.renew();
  read_budget_.renew();
  publish_budget_.renew();
  if ((leader_epoch_ && !is_active_) || is_behind_ || has_unread_) advance();
  if (is_active_ && !failed_) continue_operations();  // sessions expire as of the last tick
  sessions_.tick(now);
  waiting_.expire(now_, [&](const PendingResponse& late) {
    respond(late, ErrorCode::request_timed_out, "The metadata log did not commit in time.");
  });
  propagating_.expire(now_, [&](const PendingResponse& late) {
    respond(late, ErrorCode::request_timed_out, "The change was made, but a broker does not know about it yet.");
  });
  announcing_.expire(now_, [&](PendingResponse&& done) { replies_.push_back(std::move(done.reply)); });
}

Instant ControllerRuntime::next_deadline() const {
  const bool has_unpublished = !to_publish_.empty() && !publish_budget_.has_left();
  if (!queued_.empty() || fencing_ || reconciliation_ || has_unread_ || has_unpublished) return now_;
  if (is_active_ && !failed_ && balancer_ != nullptr && balancer_->is_due(now_)) return now_;
  // Every turn asks, and std::min() of a list is a loop.
  const Instant spreading = std::min(propagating_.next_deadline(), announcing_.next_deadline());
  const Instant periodic = std::min(sessions_.next_deadline(), std::min(next_reconcile(), next_positions()));
  return std::min(waiting_.next_deadline(), std::min(spreading, periodic));
}

// An operation that has begun comes first, then failovers, then requests, and last the periodic work.
void ControllerRuntime::continue_operations() {
  while (operation_budget_.has_left()) {
    if (fencing_ || (!is_within_operation() && begin_fencing())) {
      continue_fencing();
    } else if (!queued_.empty()) {
      if (step(queued_.front())) queued_.pop_front();
    } else if (now_ >= next_positions()) {
      record_positions();
    } else if (reconciliation_ || now_ >= next_reconcile()) {
      reconcile();
    } else if (balancer_ != nullptr && balancer_->is_due(now_)) {
      balance();
    } else {
      return;
    }
  }
}

ControllerRequestId ControllerRuntime::send(ControllerRequest request) {
  const ControllerRequestId id(++last_request_);
  if (queued_.size() + waiting_.size() + propagating_.size() + announcing_.size() >= waiting_max(request)) {
    replies_.push_back({id, error_response(ErrorCode::request_timed_out, "The controller is overloaded.")});
    return id;
  }
  const Instant deadline = now_ + timeout_of(request);
  QueuedRequest queued{.id = id, .request = std::move(request), .deadline = deadline};
  const bool is_busy = is_active_ && !failed_ && (!queued_.empty() || fencing_ || !operation_budget_.has_left());
  const bool must_wait = is_busy && !accept_plain_heartbeat(queued.request);
  if (must_wait || !step(queued)) queued_.push_back(std::move(queued));
  return id;
}

std::vector<const RegisterBroker*> ControllerRuntime::queued_registrations() const {
  std::vector<const RegisterBroker*> all;
  for (const QueuedRequest& queued : queued_) {
    if (const auto* registration = std::get_if<RegisterBroker>(&queued.request.what)) all.push_back(registration);
  }
  return all;
}

// Returns true if the request is a heartbeat that will write nothing. A broker's first one to this controller gets its
// session here, so that a failover that is under way may elect it. The periodic work then looks for the partitions that
// have waited for it.
bool ControllerRuntime::accept_plain_heartbeat(const ControllerRequest& request) {
  const auto* heartbeat = std::get_if<BrokerHeartbeat>(&request.what);
  if (heartbeat == nullptr || heartbeat->wants_fence || heartbeat->wants_shutdown) return false;
  const BrokerImage* broker = latest()->find_broker(heartbeat->id);
  if (broker == nullptr || broker->epoch != heartbeat->epoch || broker->fenced) return false;
  if (sessions_.has_session(broker->id, broker->epoch)) return true;
  sessions_.on_request(broker->id, broker->epoch, heartbeat->metadata_end);
  sessions_.on_response(broker->id);
  reconcile_at_ = now_;
  reconciled_end_ = Offset(0);
  return true;
}

bool ControllerRuntime::step(QueuedRequest& queued) {
  const ControllerRequest& request = queued.request;
  if (!queued.progress.is_continued && now_ >= queued.deadline) {
    replies_.push_back({queued.id, error_response(ErrorCode::request_timed_out, "The controller is overloaded.")});
    return true;
  }
  std::optional<ExecutedRequest> done = execute(request, queued.progress);
  if (!done) return false;
  ExecutedRequest& executed = *done;
  // A heartbeat may fail after its first step has unfenced the broker. Without a session, nothing would fence it again.
  if (const auto* heartbeat = std::get_if<BrokerHeartbeat>(&request.what);
      heartbeat != nullptr && executed.response.error != ErrorCode::none && !sessions_.is_watched(heartbeat->id)) {
    const BrokerImage* broker = latest()->find_broker(heartbeat->id);
    if (is_active_ && broker != nullptr && !broker->fenced) {
      sessions_.on_request(broker->id, broker->epoch, Offset(0));
      sessions_.on_response(broker->id);
    }
  }
  if (executed.until == Offset(0) || (!is_publishing_ && executed.response.error == ErrorCode::unsupported_version)) {
    // Nothing was executed, or a broker lacks a feature. This node's broker would never learn that if it had to wait
    // for the first image, which has its registration.
    replies_.push_back({queued.id, std::move(executed.response)});
    return true;
  }
  const BrokerId broker = renew_session(request, executed);
  // The broker may have exited while its request was queued.
  const bool has_waited = !queued_.empty() && &queued == &queued_.front();
  if (const auto exited = exited_.find(broker); has_waited && exited != exited_.end())
    end_session(broker, exited->second);
  executed.response.applied_end = executed.until;
  executed.response.has_written = executed.wrote;
  const bool needs_check = !executed.wrote && options_.check != nullptr;
  const uint64_t leadership_check = needs_check ? options_.check->request_leadership_check() : 0;
  const bool announces = options_.check != nullptr && latest()->brokers().size() > 1 && asks_for_partitions(request);
  waiting_.push(executed.until, now_ + timeout_of(request),
                {{queued.id, std::move(executed.response)},
                 executed.wrote,
                 broker,
                 leadership_check,
                 changes_security(request) ? security_change_end_ : Offset(0),
                 queued.deadline - timeout_of(request) / 2,  // the response must reach its broker in time
                 announces ? creation_end_ : Offset(0)});
  return true;
}

void ControllerRuntime::abandon_operations() {
  for (const QueuedRequest& queued : std::exchange(queued_, {})) {
    refuse({.reply = {queued.id, {}}, .wrote = queued.progress.has_written});
  }
  fencing_.reset();
  reconciliation_.reset();
  reconciled_end_ = Offset(0);
}

// Renews the session of the broker that sent the request, and returns which one.
BrokerId ControllerRuntime::renew_session(const ControllerRequest& request, ExecutedRequest& executed) {
  if (const auto* registered = std::get_if<BrokerRegistered>(&executed.response.what)) {
    const BrokerId id = std::get<RegisterBroker>(request.what).id;
    sessions_.on_request(id, registered->epoch, Offset(0));
    return id;
  }
  auto* taken = std::get_if<HeartbeatResult>(&executed.response.what);
  if (taken == nullptr) return kNoBroker;
  const auto& heartbeat = std::get<BrokerHeartbeat>(request.what);
  // A reassignment or an election may have waited for this broker, and no record tells that it has a session now.
  if (!sessions_.has_session(heartbeat.id, heartbeat.epoch)) reconciled_end_ = Offset(0);
  sessions_.on_request(heartbeat.id, heartbeat.epoch, heartbeat.metadata_end);
  sessions_.on_heartbeat(heartbeat);
  taken->clock = sessions_.compare_clock(heartbeat.id);
  has_new_positions_ |= !heartbeat.positions.empty() && are_new_positions(*latest(), heartbeat.id, heartbeat.positions);
  sessions_.recovery().on_report(heartbeat.id, heartbeat.epoch, heartbeat.log_infos, sessions_.clock());
  if (heartbeat.usage && balancer_ != nullptr) balancer_->on_usage(heartbeat.id, *heartbeat.usage);
  if (heartbeat.wants_shutdown && executed.wrote) sessions_.on_leadership_transfer(heartbeat.id, executed.until);
  return heartbeat.id;
}

OperationContext ControllerRuntime::context() const {
  OperationContext made{*latest(), *options_.node, sessions_, *options_.entropy, log_.log_end(), options_.check};
  made.work_max = options_.turn_work_max - operation_budget_.spent();
  made.disk_ignores_case = options_.disk_ignores_case;
  return made;
}

const Authorizer* ControllerRuntime::authorizer() {
  if (!Authorizer::is_enabled(*latest(), *options_.node)) return nullptr;
  if (!authorizer_) authorizer_.emplace(*latest(), *options_.node);
  return &*authorizer_;
}

void ControllerRuntime::broker_exited(BrokerId broker, const Incarnation& incarnation) {
  exited_[broker] = incarnation;
  end_session(broker, incarnation);
}

void ControllerRuntime::end_session(BrokerId broker, const Incarnation& incarnation) {
  const BrokerImage* registered = latest()->find_broker(broker);
  if (registered != nullptr && registered->incarnation == incarnation) sessions_.on_process_exit(broker);
}

// One after another, so that a partition does not go to a broker that is fenced next.
bool ControllerRuntime::begin_fencing() {
  while (const auto expired = sessions_.expired()) {
    const BrokerImage* broker = latest()->find_broker(*expired);
    // This node's own broker lives as long as the controller does. While it shuts down it sends no heartbeats, but may
    // still have clients to serve.
    if (broker != nullptr && !broker->fenced && broker->incarnation != options_.incarnation) {
      fencing_ = Fencing{.broker = *expired};
      return true;
    }
    sessions_.forget(*expired);
  }
  return false;
}

void ControllerRuntime::continue_fencing() {
  const BrokerId broker = fencing_->broker;
  ControllerResult result = fence(context(), broker, std::move(fencing_->progress));
  fencing_.reset();
  operation_budget_.spend(result.work);
  if (!result.records.empty() && !append(result.records).ok()) return sessions_.postpone(broker);
  if (result.progress) {
    fencing_ = Fencing{.broker = broker, .progress = std::move(*result.progress)};
    return;
  }
  options_.sink->warn("fenced a broker that has exited or missed its heartbeats", {{"broker", broker.value()}});
  sessions_.forget(broker);
}

Instant ControllerRuntime::next_reconcile() const {
  const bool has_work = latest()->end() != reconciled_end_ || sessions_.recovery().has_pending();
  const PartitionCounts& counts = latest()->counts().partitions();
  const bool is_needed = latest()->brokers().size() > 1 || counts.leaderless > 0 || counts.reassigning > 0;
  return is_active_ && !failed_ && is_needed && has_work ? reconcile_at_ : Instant::never();
}

void ControllerRuntime::reconcile() {
  if (!reconciliation_) {
    reconcile_at_ = now_ + kReconcileInterval;
    const bool is_balance_due = now_ >= balance_at_;
    if (is_balance_due) {
      balance_at_ = now_ + Duration::from_s(options_.node->get(settings::kLeaderImbalanceCheckIntervalSeconds));
      reconciled_end_ = latest()->end();  // any record from now on brings another round
    }
    reconciliation_ =
        Reconciliation{.rebalances = is_balance_due && options_.node->get(settings::kAutoLeaderRebalanceEnable)};
  }
  const bool has_written = reconciliation_->progress.has_written;
  ControllerResult result =
      reconcile_partitions(context(), reconciliation_->rebalances, std::move(reconciliation_->progress));
  operation_budget_.spend(result.work);
  if (!result.records.empty() && !append(result.records).ok()) {
    reconciled_end_ = Offset(0);  // the next round finds the same
  } else if (result.progress) {
    reconciliation_->progress = std::move(*result.progress);
    return;
  } else if (result.records.empty() && !has_written) {
    log_leaderless_partitions();
  }
  reconciliation_.reset();
}

// One record at a time, so that slow voters get no backlog of them.
Instant ControllerRuntime::next_positions() const {
  return has_new_positions_ && is_active_ && !failed_ && committed_end_ >= positions_end_ ? positions_at_
                                                                                          : Instant::never();
}

// If the append fails, the next heartbeat has the positions again.
void ControllerRuntime::record_positions() {
  has_new_positions_ = false;
  positions_at_ = now_ + kPositionsInterval;
  RecordList records;
  add_positions(sessions_.new_positions(*latest()), records);
  if (records.empty()) return;
  const bool is_reconciled = reconciled_end_ == latest()->end();
  if (!append(records).ok()) return;
  positions_end_ = latest()->end();
  if (is_reconciled) reconciled_end_ = positions_end_;
}

// If the append fails, the balancer's next plan has these moves again.
void ControllerRuntime::balance() {
  const ImagePtr image = latest();
  const std::vector<PlannedMove> moves = balancer_->step(image, sessions_, now_);
  if (moves.empty()) return;
  const ControllerResult result = start_moves(context(), moves);
  operation_budget_.spend(result.work);
  if (result.records.empty() || !append(result.records).ok()) balancer_->on_refused(now_);
}

void ControllerRuntime::force_leader(const ForcedElection& election) {
  if (!is_active_ || failed_ || is_within_operation()) return;
  const RecordList records = ottla::force_leader(context(), election).records;
  if (!records.empty()) (void)append(records);
}

// Called when there is nothing to do for partitions. So those without a leader whose wait is over need an operator.
void ControllerRuntime::log_leaderless_partitions() {
  UncleanRecovery& recovery = sessions_.recovery();
  recovery.prune(*latest());
  for (auto& [key, left] : recovery.all()) {
    const TopicImage& topic = *latest()->find_topic(key.first);
    const UncleanRecovery::Candidate* best = left.best(*latest());
    if (left.awaits_operator || best == nullptr) continue;
    // Its wait may have ended after the round had passed it. Then the next round elects.
    if (!topic.find(key.second)->on_disk) continue;
    if (!left.is_ready_to_elect(*latest(), *topic.find(key.second), sessions_.clock())) continue;
    left.awaits_operator = true;
    options_.sink->error(
        "a partition has no leader, because too many disks were lost. Bring back those that you can. Then elect a "
        "leader uncleanly, to continue with the replicas that are left",
        {{"partition", TopicPartition{topic.name, key.second}.text()},
         {"best_replica", best->broker.value()},
         {"log_end", best->log.log_end.value()}});
  }
}

// Returns nothing if the operation needs another step, and updates `progress` for it.
std::optional<ControllerRuntime::ExecutedRequest> ControllerRuntime::execute(const ControllerRequest& request,
                                                                             OperationProgress& progress) {
  if (!is_active_ || failed_)
    return ExecutedRequest{error_response(ErrorCode::not_controller, "This node is not the active controller.")};
  OperationContext operation_context = context();
  const auto* forwarded = std::get_if<ForwardedRequest>(&request.what);
  if (forwarded != nullptr) operation_context.authorizer = authorizer();
  const bool has_written = progress.has_written;
  ControllerResult result = perform(operation_context, request, std::exchange(progress, {}));
  operation_budget_.spend(result.work);
  if (forwarded != nullptr && result.denied_action) {
    denial_log_.log(*options_.sink, now_, {forwarded->principal, forwarded->client_host}, *result.denied_action);
  }
  if (!result.records.empty()) {
    auto end = append(result.records);
    if (!end.ok() && has_written && end.error().error == ErrorCode::not_controller) {
      return ExecutedRequest{error_response(ErrorCode::request_timed_out,
                                            "The controller has changed. Part of the request may have taken effect.")};
    }
    if (!end.ok()) return ExecutedRequest{std::move(end).error()};
  }
  if (!result.progress) {
    return ExecutedRequest{std::move(result.response), latest()->end(), !result.records.empty() || has_written};
  }
  progress = std::move(*result.progress);
  return std::nullopt;
}

// Appends the records as one batch and applies them to the latest image. Returns the offset after the last.
Result<Offset, ControllerResponse> ControllerRuntime::append(const RecordList& records) {
  const Offset first = log_.log_end();
  auto delta = std::make_unique<MetadataDelta>(latest());
  delta->advance_to(first, *leader_epoch_);
  for (size_t index = 0; index < records.size(); ++index) {
    const auto applied = delta->apply(first + static_cast<int64_t>(index), *leader_epoch_, records[index]);
    // Records that no image accepts would stop every node of the cluster for good. So only this node stops, before they
    // are written.
    OTTLA_ASSERT(applied.ok(), records.size(), index);
  }
  OTTLA_ASSERT(delta->finish().ok());
  operation_budget_.spend(delta->work());
  const auto appended =
      log_.append(*leader_epoch_, records.batch(builder_, {.leader_epoch = *leader_epoch_, .timestamp = wall_}));
  if (!appended.ok()) {
    // not_ready: a sync has failed, and the log is being rewritten. In both cases the caller should try again.
    if (appended.error() == LogError::epoch_too_old || appended.error() == LogError::not_ready) {
      return Failure(error_response(ErrorCode::not_controller, "This node is no longer the active controller."));
    }
    return Failure(error_response(error_code(appended.error()), text(appended.error().code())));
  }
  OTTLA_ASSERT(appended->first_offset == first && appended->last_offset + 1 == delta->end(),
               appended->first_offset.value(), first.value());
  log_unclean_elections(*delta);
  if (delta->acls_changed()) authorizer_.reset();
  if (delta->acls_changed() || delta->credentials_changed()) security_change_end_ = delta->end();
  if (delta->creates_partitions()) creation_end_ = delta->end();
  appended_.push_back(std::move(delta));
  return appended->last_offset + 1;
}

void ControllerRuntime::log_unclean_elections(const MetadataDelta& delta) {
  for (const TopicChange& topic : delta.topics()) {
    if (topic.after == nullptr) continue;
    for (const PartitionIndex index : topic.partitions) {
      const PartitionImage* before = topic.before == nullptr ? nullptr : topic.before->find(index);
      const PartitionImage& now = *topic.after->find(index);
      if (!now.recovering || (before != nullptr && before->leader_epoch == now.leader_epoch)) continue;
      const std::string name = TopicPartition{topic.after->name, index}.text();
      const auto* left =
          before == nullptr ? nullptr : sessions_.recovery().find(topic.after->id, index, before->leader_epoch);
      const auto elected = left == nullptr ? std::map<BrokerId, UncleanRecovery::Candidate>::const_iterator()
                                           : left->candidates.find(now.leader);
      if (left == nullptr || elected == left->candidates.end()) {
        options_.sink->warn("elected a leader that may lack acknowledged records, because too many replicas were lost",
                            {{"partition", name}, {"leader", now.leader.value()}});
        continue;
      }
      options_.sink->warn(
          "elected the replica with the most records, because too many were lost. Records from log_end on may be "
          "missing",
          {{"partition", name},
           {"leader", now.leader.value()},
           {"log_end", elected->second.log.log_end.value()},
           {"replicas_reported", left->candidates.size()},
           {"replicas", now.replicas().size()}});
    }
  }
}

const MetadataDelta* ControllerRuntime::take_committed() {
  const bool has_next = is_publishing_ && !to_publish_.empty() && publish_budget_.has_left();
  if (!has_next && taken_ != nullptr) save_snapshot();
  release_taken();
  if (!has_next) return nullptr;
  taken_ = std::move(to_publish_.front());
  to_publish_.pop_front();
  published_image_ = taken_->after();
  publish_budget_.spend(publishing_work(*taken_));
  // Nodes of one process all know the admin's first password. The first that leads writes it, and no other.
  if (options_.admin) {
    const auto known = find_credential(*published_image_, ScramMechanism::sha512, kAdmin);
    if (known && known->salt == options_.admin->sha512.salt) options_.admin.reset();
  }
  return taken_.get();
}

void ControllerRuntime::release_taken() {
  if (taken_ == nullptr) return;
  const int64_t work = freeing_work(*taken_);
  if (options_.jobs != nullptr && work > options_.turn_work_max) {
    options_.jobs->start(std::make_unique<DeltaRelease>(std::move(taken_)));
  } else {
    publish_budget_.spend(work);
  }
  taken_ = nullptr;
}

std::span<const ControllerReply> ControllerRuntime::take_responses() {
  returned_.clear();
  if (!replies_.empty()) std::swap(returned_, replies_);
  if (is_publishing_) {
    const auto is_confirmed = [&](const PendingResponse& response) { return is_leadership_confirmed(response); };
    waiting_.release(published_image_->end(), is_confirmed,
                     [&](PendingResponse&& done) { on_committed(std::move(done)); });
    const auto pass_on = [&](PendingResponse&& done) { returned_.push_back(std::move(done.reply)); };
    propagating_.release(published_image_->end(), std::bind_front(&ControllerRuntime::is_propagated, this), pass_on);
    announcing_.release(published_image_->end(), std::bind_front(&ControllerRuntime::is_announced, this), pass_on);
  }
  return returned_;
}

void ControllerRuntime::on_committed(PendingResponse&& done) {
  sessions_.on_response(done.broker);
  const Offset end = done.reply.response.applied_end;
  if (done.security_change_end != Offset(0)) return propagating_.push(end, now_ + kPropagationMax, std::move(done));
  if (done.creation_end == Offset(0) || done.announce_until <= now_) return returned_.push_back(std::move(done.reply));
  const Instant deadline = std::min(done.announce_until, now_ + kAnnouncementMax);
  announcing_.push(end, deadline, std::move(done));
}

void ControllerRuntime::committed(Offset end) {
  check_leadership();
  committed_end_ = std::max(committed_end_, end);
  advance();
}

// Publishes committed records. Records that were appended here are known already; the others are read from the log.
void ControllerRuntime::advance() {
  has_unread_ = false;
  if (failed_ || image_load_) return;
  while (!appended_.empty() && appended_.front()->end() <= committed_end_) {
    Appended done = std::move(appended_.front());
    appended_.pop_front();
    committed_image_ = done->after();
    publish(std::move(done));
  }
  // Control batches of the log may lie between them. They have no records, and deltas skip them.
  if (appended_.empty() && committed_image_->end() < committed_end_) read_log();
  if (failed_ || committed_end_ == Offset(0) || committed_image_->end() < committed_end_) return;
  if (!is_publishing_) begin_publishing();
  if (leader_epoch_ && !is_active_ && !failed_ && committed_end_ >= epoch_start_) activate();
}

void ControllerRuntime::read_log() {
  auto delta = std::make_unique<MetadataDelta>(committed_image_);
  is_behind_ = false;
  while (delta->end() < committed_end_) {
    const int64_t work_left = options_.turn_work_max - read_budget_.spent() - delta->work();
    has_unread_ = work_left <= 0;
    if (has_unread_) break;
    const int64_t size = std::min(work_left, kReadSizeMax / kReadBytesPerWork) * kReadBytesPerWork;
    const auto batches = log_.read(delta->end(), static_cast<size_t>(size));
    // After a failed sync the log writes its last batches again, and another part of the process may have taken
    // all descriptors. tick() tries later.
    is_behind_ =
        !batches.ok() && (batches.error() == LogError::not_ready || batches.error().cause() == IoError::too_many_files);
    if (is_behind_) break;
    if (!batches.ok())
      return fail_with("the metadata log cannot be read: " + std::string(text(batches.error().code())));
    if (!*batches) break;  // readable() will be called
    if ((*batches)->batches.empty()) break;
    // A small batch may cost much, if it deletes topics. What the budget leaves over is read again.
    for (BytesView left = (*batches)->batches;
         !left.empty() && read_budget_.spent() + delta->work() < options_.turn_work_max;) {
      const auto batch = BatchView::first_of(left);
      const size_t batch_size = batch.ok() ? batch->size() : left.size();  // the delta says what is wrong
      const auto applied = delta->apply_batches(left.first(batch_size), scratch_);
      if (!applied.ok()) return fail_with(applied.error().text);
      left = left.from(batch_size);
    }
  }
  if (delta->end() == committed_image_->end()) return;
  auto made = delta->finish();
  if (!made.ok()) return fail_with(made.error().text);
  read_budget_.spend(delta->work());
  committed_image_ = *made;
  publish(std::move(delta));
}

void ControllerRuntime::publish(std::unique_ptr<MetadataDelta> delta) {
  if (is_publishing_) to_publish_.push_back(std::move(delta));
}

// The first image must have all that was committed before this node started: logs of partitions that it lacks are set
// aside. It must also have the new registration of this node's broker. Until then the image describes the broker's
// previous incarnation. A power cut may have shortened its logs since, and if it kept leading in an old epoch, it would
// reuse offsets for other records.
void ControllerRuntime::begin_publishing() {
  const auto is_self = [&](const auto& each) { return each.second->incarnation == options_.incarnation; };
  const bool is_known = options_.incarnation.is_zero() || std::ranges::any_of(committed_image_->brokers(), is_self);
  if (!is_known) return;
  is_publishing_ = true;
  load_image(std::make_unique<ImageLoad>(MetadataImage::empty(), committed_image_));
}

// A small image is not worth a job. If a job runs already, its result is not needed any more.
void ControllerRuntime::load_image(std::unique_ptr<ImageLoad> load) {
  if (options_.jobs != nullptr && load->work() > options_.turn_work_max) {
    image_load_ = options_.jobs->start(std::move(load));
    return;
  }
  read_budget_.spend(load->work());
  run_to_completion(*load);
  on_image_loaded(*load);
}

void ControllerRuntime::on_image_loaded(ImageLoad& load) {
  image_load_.reset();
  if (load.error()) return fail_with("the metadata log's snapshot: " + *load.error());
  committed_image_ = load.image();
  if (is_publishing_) to_publish_.push_back(load.take_changes());
}

bool ControllerRuntime::completed(JobId id, Job& result) {
  if (result.name() == AutoBalancer::kJobName) {
    if (balancer_ != nullptr) balancer_->completed(id, result, now_);
    return true;
  }
  if (image_load_ != id) return result.name() == ImageLoad::kName || result.name() == DeltaRelease::kName;
  on_image_loaded(finished<ImageLoad>(result));
  check_leadership();
  advance();
  return true;
}

void ControllerRuntime::leadership_gained(LeaderEpoch epoch, Offset start) {
  leader_epoch_ = epoch;
  epoch_start_ = start;
  committed_end_ = std::max(committed_end_, log_.committed_end());
  advance();
}

// The image has everything that was committed before this leadership, so the node becomes the active controller.
void ControllerRuntime::activate() {
  const int16_t level = committed_image_->feature(kMetadataVersion);
  if (level != 0 && (level < kMetadataVersionMin || level > kMetadataVersionLevel)) {
    return fail_with("the metadata log is finalized at metadata.version " + std::to_string(level) +
                     ", but this program writes only " + std::to_string(kMetadataVersionLevel));
  }
  OperationContext operation_context = context();
  operation_context.admin = options_.admin ? &*options_.admin : nullptr;
  const RecordList missing = (level == 0 ? bootstrap(operation_context) : upgrade(operation_context)).records;
  if (!missing.empty()) {
    const auto appended = append(missing);
    if (!appended.ok()) {
      if (appended.error().error == ErrorCode::not_controller) return;  // tick() will try again
      return fail_with("the metadata log does not accept records: " + appended.error().message);
    }
    options_.admin.reset();  // or a later leadership would bring the password back
  }
  is_active_ = true;
  balancer_ = std::make_unique<AutoBalancer>(*options_.node, options_.jobs, *options_.sink, now_);
  security_change_end_ = latest()->end();
  creation_end_ = positions_end_ = Offset(0);
  sessions_.begin(*latest(), options_.check == nullptr ? FormerLeader() : options_.check->former_leader());
  // The last controller may have exited, and its broker with it.
  for (const auto& [broker, incarnation] : exited_) end_session(broker, incarnation);
}

void ControllerRuntime::leadership_lost(LeaderEpoch) { deactivate(); }

void ControllerRuntime::truncated(Offset end) {
  if (end < latest()->end()) deactivate();
}

// The log may report commits before it reports that another node leads. The records that were appended here may have
// vanished then, and what is committed in their places is that node's.
void ControllerRuntime::check_leadership() {
  if (leader_epoch_ && log_.leading() != leader_epoch_) deactivate();
}

void ControllerRuntime::deactivate() {
  leader_epoch_ = std::nullopt;
  is_active_ = false;
  balancer_.reset();
  authorizer_.reset();
  sessions_.end();
  appended_.clear();
  abandon_operations();
  const auto fail = [&](const PendingResponse& lost) { refuse(lost); };
  propagating_.refuse_all(fail);
  waiting_.refuse_above(committed_image_->end(), fail);
  waiting_.refuse([&](const PendingResponse& response) { return !is_leadership_confirmed(response); }, fail);
}

void ControllerRuntime::snapshot_needed(Offset start) {
  check_leadership();
  if (failed_ || committed_image_->end() >= start) return;
  const auto snapshot = log_.take_snapshot();
  if (!snapshot) return fail_with("the metadata log's snapshot is missing");
  // The changes are those against the last image that was queued for the owner.
  const ImagePtr& before = to_publish_.empty() ? published_image_ : to_publish_.back()->after();
  load_image(std::make_unique<ImageLoad>(is_publishing_ ? before : nullptr, *snapshot));
  advance();
}

// Writes a snapshot, so that the log that each start reads does not grow for ever.
void ControllerRuntime::save_snapshot() {
  if (!log_.should_snapshot() || published_image_->in_transaction()) return;
  const auto encoder = std::make_shared<SnapshotEncoder>(*published_image_, wall_);
  const auto saved =
      log_.save_snapshot({.end = published_image_->end(),
                          .epoch = published_image_->epoch(),
                          .last_timestamp = wall_,
                          .batches = {},
                          .next_batch = [image = published_image_, encoder] { return encoder->next_batch(); }});
  if (saved.ok()) return;
  options_.sink->warn("could not write a snapshot of the metadata", {{"why", text(saved.error().code())}});
}

void ControllerRuntime::readable(Offset) { advance(); }

void ControllerRuntime::failed(LogError error) {
  fail_with("the metadata log failed: " + std::string(text(error.code())));
}

void ControllerRuntime::respond(const PendingResponse& waiting, ErrorCode code, std::string_view why) {
  sessions_.on_response(waiting.broker);
  replies_.push_back({waiting.reply.id, error_response(code, why)});
}

// Responds to a request that was executed, but whose commit this node will not see.
void ControllerRuntime::refuse(const PendingResponse& lost) {
  if (lost.wrote)
    return respond(lost, ErrorCode::request_timed_out,
                   "The controller has changed. The request may have taken effect.");
  respond(lost, ErrorCode::not_controller, "This node is no longer the active controller.");
}

void ControllerRuntime::fail_with(std::string why) {
  if (failed_) return;
  options_.sink->error("can no longer follow the metadata log", {{"why", why}});
  failed_ = std::move(why);
  abandon_operations();
  sessions_.end();
  waiting_.refuse_all([&](const PendingResponse& lost) { refuse(lost); });
}

}  // namespace ottla
