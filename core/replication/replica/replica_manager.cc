#include "core/replication/replica/replica_manager.h"

#include <algorithm>

#include "core/foundation/model/limits/replicas.h"
#include "core/metadata/features.h"

namespace ottla {
namespace {

constexpr int64_t kNoticeWork = 3;  // for a replica that has changed, in the units of turn_budget.h
constexpr size_t kLogInfosReportedMax = 1000;

}  // namespace

ReplicaManager::ReplicaManager(const Options& options, std::span<const OpenDirectory> directories, Jobs& jobs,
                               Entropy& entropy, LogSink& sink, Instant now)
    : context_(sink),
      budget_(options.turn_work_max),
      notice_budget_(options.turn_work_max),
      table_(context_),
      logs_(options.self, directories, table_, sink, options.turn_work_max),
      repair_(context_, table_, logs_, *options.node, jobs, sink),
      applier_(context_, table_, logs_, repair_, *options.node, sink, budget_),
      maintenance_(table_, logs_, applier_, *options.node, entropy, options.memory.of(MemoryPart::compaction_keys)),
      traffic_(context_, table_, applier_, *options.node,
               {.window_size = options.replication_window_size,
                .fetch_from_follower = options.fetch_from_follower,
                .turn_work_max = options.turn_work_max}) {
  context_.self = options.self;
  context_.now = now;
  context_.disks.resize(directories.size());
  context_.isr_timeouts = IsrTimeouts::of(*options.node);
  const size_t share = options.memory.of(MemoryShare::replication);
  context_.tails.size_max = std::min(limits::kLeaderTailsSizeMax, options.memory.of(MemoryPart::leader_tails));
  for (const OpenDirectory& directory : directories) {
    scrubbers_.emplace_back(*directory.logs, applier_, *options.node, now);
    directory.logs->unsynced_size_max = (share - context_.tails.size_max) / directories.size();
    directory.logs->job_size_max = options.memory.of_one_job();
  }
}

Replica* ReplicaManager::find(const TopicImage& topic, PartitionIndex partition) {
  Replica* replica = applier_.get_or_create({topic.id, partition}, JobPriority::request);
  if (replica == nullptr) return nullptr;
  table_.mark_used(*replica);
  if (replica->log().state() == LogState::loading) replica->log().loader.load(JobPriority::request);
  return replica;
}

std::string_view ReplicaManager::catch_up(const TopicImage& topic, PartitionIndex partition) {
  Replica* replica = find(topic, partition);
  return replica == nullptr ? std::string_view() : maintenance_.catch_up(*replica, context_.now, context_.wall);
}

// --- The turn

void ReplicaManager::tick(Instant now, Timestamp wall, const NodeHealth& health) {
  apply_health(health);
  const Timestamp expiry_time = health.is_clock_trusted ? wall : Timestamp::from_ms(0);  // nothing is older than 1970
  context_.now = now;
  context_.wall = wall;
  for (TurnBudget* budget : {&budget_, &logs_.budget(), &notice_budget_}) budget->renew();
  for (const OpenDirectory& directory : logs_.directories()) directory.logs->tick(now, wall, health.is_clock_trusted);
  if (context_.is_stopping) return;
  context_.isr_changes.tick(now);
  traffic_.tick();
  applier_.tick();
  table_.continue_disconnecting(budget_);
  run_replica_timers();
  // Background work waits until the strays are known.
  const bool is_reconciled = applier_.has_image() && !logs_.is_reconciling();
  if (is_reconciled) {
    maintenance_.tick(now, expiry_time, health.is_clock_trusted);
    for (Scrubber& scrubber : scrubbers_) scrubber.tick(now, wall);
    repair_.tick(applier_.image());
    for (const TopicIdPartition& partition : repair_.take_destroyed()) applier_.recreate(partition);
  }
  if (has_full_disks_ && std::ranges::count(context_.disks, DiskState::usable) < std::ssize(context_.disks))
    maintenance_.expedite_retention(now);
  if (is_reconciled) maintenance_.unload_idle_logs(now, wall);
}

void ReplicaManager::run_replica_timers() {
  while (!context_.timers.empty() && context_.timers.top().first <= context_.now && budget_.has_left()) {
    const auto [at, number] = context_.timers.top();
    context_.timers.pop();
    budget_.spend(1);
    if (Replica* replica = find(number)) replica->on_timer(at);
  }
}

void ReplicaManager::apply(const ImagePtr& image, const MetadataDelta& delta) {
  if (!applier_.has_image()) maintenance_.begin(context_.now);
  if (const BrokerImage* self = image->find_broker(context_.self)) {
    for (const OpenDirectory& directory : logs_.directories()) directory.logs->journal.begin_serving(self->epoch);
  }
  // A process stays listed after its successor has registered, because its streams may still be open.
  for (const auto& entry : image->brokers()) {
    if (!entry.second->shutting_down) continue;
    std::erase_if(context_.stopping_brokers, [&](const auto& known) { return known.id == entry.first; });
    context_.stopping_brokers.push_back({entry.first, entry.second->epoch});
  }
  update_disk_states(*image);
  repair_.on_image();
  applier_.apply(image, delta);
}

bool ReplicaManager::completed(JobId id, JobResult&& result) {
  for (Scrubber& scrubber : scrubbers_) scrubber.job_ended(id, *result, context_.now);
  bool ours = repair_.completed(id, *result) || maintenance_.completed(id, *result, context_.now);
  for (const OpenDirectory& directory : logs_.directories()) {
    ours = ours || directory.logs->completed(id, std::move(result));
  }
  if (ours) dispatch_log_notices(id);
  return ours;
}

// Replicas get the directories' notices at once, so that none of them lags behind its log.
void ReplicaManager::dispatch_log_notices(std::optional<JobId> job) {
  for (const OpenDirectory& directory : logs_.directories()) {
    for (const LogChangeEvent& notice : directory.logs->take_change_events()) {
      Replica* replica = find(notice.log);
      if (replica == nullptr) {
        context_.changed.push_back(notice.log);
        continue;
      }
      replica->on_log_notice(job);
      repair_.on_log_notice(*replica);
      if (replica->log().state() == LogState::dormant) applier_.retry_load(notice.log);
    }
  }
}

std::span<const ReplicaNotice> ReplicaManager::take_change_events() {
  dispatch_log_notices(std::nullopt);
  notices_.clear();
  while (notices_.size() < context_.changed.size() && notice_budget_.has_left()) {
    notices_.push_back({context_.changed[notices_.size()]});
    notice_budget_.spend(kNoticeWork);
  }
  context_.changed.erase(context_.changed.begin(), context_.changed.begin() + std::ssize(notices_));
  for (const ReplicaNotice& notice : notices_) {
    Replica* replica = find(notice.number);
    if (replica == nullptr) continue;
    replica->clear_changed();
    if (!replica->has_other_replicas()) continue;
    traffic_.changed(*replica);
    replica->poll();
  }
  for (size_t index = 0; index < notices_.size(); ++index) {
    if (Replica* replica = find(notices_[index].number)) replica->notify_state_machine();
  }
  return notices_;
}

void ReplicaManager::sync() {
  for (const OpenDirectory& directory : logs_.directories()) directory.logs->sync_due();
}

Instant ReplicaManager::next_deadline() const {
  if (!context_.changed.empty()) return context_.now;
  Instant next = std::max(maintenance_.next_deadline(), context_.now);
  for (const OpenDirectory& directory : logs_.directories()) next = std::min(next, directory.logs->next_deadline());
  if (context_.is_stopping) return next;
  if (applier_.is_applying() || table_.is_disconnecting()) return std::min(next, context_.now);
  if (!context_.timers.empty()) next = std::min(next, context_.timers.top().first);
  if (applier_.has_image()) {
    for (const Scrubber& scrubber : scrubbers_) next = std::min(next, scrubber.next_deadline());
    next = std::min(next, repair_.next_deadline());
  }
  return std::min({next, applier_.next_retry(), traffic_.next_deadline()});
}

int64_t ReplicaManager::turn_work() const {
  int64_t work = budget_.spent() + logs_.budget().spent() + notice_budget_.spent() + traffic_.work();
  for (const OpenDirectory& directory : logs_.directories()) work += directory.logs->turn_work();
  return work;
}

void ReplicaManager::stop() {
  if (std::exchange(context_.is_stopping, true)) return;
  applier_.finish_removals();
  maintenance_.stop();
  for (const OpenDirectory& directory : logs_.directories()) directory.logs->stop();
}

bool ReplicaManager::stopped() const {
  return context_.is_stopping &&
         std::ranges::all_of(logs_.directories(), [](const OpenDirectory& each) { return each.logs->stopped(); });
}

const Replica* ReplicaManager::recompute() {
  const Replica* outdated = nullptr;
  for (const std::unique_ptr<Replica>& replica : table_.all()) {
    if (replica->recompute()) outdated = replica.get();
  }
  return outdated;
}

// --- Other brokers and the controller

void ReplicaManager::receive(BrokerId from, const ReplicationMessage& message) {
  if (context_.is_stopping) return;
  contacted_.insert(from);
  if (const auto* repair = std::get_if<RepairMessage>(&message)) {
    if (applier_.has_image() && !logs_.is_reconciling()) repair_.receive(from, *repair, applier_.image());
    return;
  }
  traffic_.receive(from, message);
}

// The link to a node that is down closes again and again, and no replica has a stream on it then.
void ReplicaManager::peer_closed(BrokerId peer) {
  traffic_.peer_closed(peer);
  if (contacted_.erase(peer)) table_.disconnect(peer, budget_);
}

void ReplicaManager::drain_messages(std::vector<ReplicationEnvelope>& out) {
  if (context_.is_stopping) return;
  const BrokerImage* self = applier_.image().find_broker(context_.self);
  const size_t first = out.size();
  repair_.drain_messages(out);
  traffic_.drain_messages(self == nullptr ? -1 : self->epoch, out);
  for (size_t index = first; index < out.size(); ++index) contacted_.insert(out[index].to);
}

void ReplicaManager::on_alter_isr_result(const AlterIsrRequest& request, AlterIsrResult result) {
  if (!request.directory.is_zero()) {
    if (result == AlterIsrResult::none) applier_.retry_apply({request.topic, request.index});  // that reports it again
    return;
  }
  Replica* replica = applier_.find_current({request.topic, request.index});
  if (replica == nullptr) return;
  if (request.failure != ReplicaFailure::none) return repair_.on_report_result(replica->number());
  replica->on_alter_isr_result(request, result);
}

std::vector<ReplicaLogInfo> ReplicaManager::log_infos() {
  std::vector<ReplicaLogInfo> infos;
  const std::set<TopicIdPartition>& leaderless = applier_.leaderless();
  for (size_t left = std::min(leaderless.size(), kLogInfosReportedMax); left > 0; --left) {
    auto at = leaderless.upper_bound(last_reported_);
    if (at == leaderless.end()) at = leaderless.begin();
    last_reported_ = *at;
    const Replica* replica = applier_.find_current(*at);
    if (replica == nullptr) continue;
    // Without an epoch, a damaged replica is elected only if no intact one has records. It then mends its log.
    if (replica->log().state() == LogState::quarantined &&
        applier_.image().feature(kOttlaVersion) >= ottla_version::kRepair)
      infos.push_back({at->topic, at->index, replica->leader_epoch(), kNoLeaderEpoch, replica->log().log_end()});
    if (!replica->ready()) continue;
    const LeaderEpochs& epochs = replica->log().epochs();
    const Offset end = replica->log_end();
    infos.push_back({.topic = at->topic,
                     .index = at->index,
                     .leader_epoch = replica->leader_epoch(),
                     // An epoch may have begun without a batch. If all batches are deleted, it is all that is known.
                     .last_epoch = end > replica->local_start() ? epochs.at(end - 1) : epochs.latest(),
                     .log_end = end});
  }
  return infos;
}

// --- Monitoring and disks

ReplicationStats ReplicaManager::replication_stats() const {
  ReplicationStats stats{.followers = {}, .throttled_time = traffic_.throttled_time()};
  for (const std::unique_ptr<Replica>& replica : table_.all()) {
    const PartitionLeader* leader = replica->as_leader();
    if (leader == nullptr) continue;
    stats.under_replicated_count += leader->is_under_replicated() ? 1 : 0;
    stats.under_min_isr_count += leader->has_min_isr() ? 0 : 1;
    if (!replica->ready()) continue;
    leader->for_each_lag(replica->local_state(), [&](BrokerId id, const PartitionLeader::Lag& lag) {
      ReplicationStats::Follower& follower = stats.followers[id];
      follower.lag_records += lag.records;
      follower.lag_time = std::max(follower.lag_time, lag.time);
      if (lag.in_sync && !lag.has_stream)
        follower.streamless_lag_time = std::max(follower.streamless_lag_time, lag.time);
      if (lag.in_sync || lag.records == 0) return;
      const double share =
          static_cast<double>(lag.records) / static_cast<double>(replica->log_end() - replica->local_start());
      follower.catch_up_size += static_cast<int64_t>(share * static_cast<double>(replica->log().size()));
    });
  }
  return stats;
}

size_t ReplicaManager::memory_size() const {
  size_t size = context_.tails.size;
  for (const OpenDirectory& directory : logs_.directories()) size += directory.logs->unsynced_memory.size();
  return size;
}

bool ReplicaManager::is_behind_follower_syncs(size_t directory) const {
  return std::ranges::any_of(table_.all(), [&](const std::unique_ptr<Replica>& replica) {
    return replica->as_leader() != nullptr && directory_of(replica->number()) == directory &&
           replica->log().settings().persisted &&
           replica->as_leader()->has_follower_beyond(replica->log().durability.synced_end());
  });
}

void ReplicaManager::fail_directory(size_t directory) {
  for (size_t at = table_.all().size(); at-- > 0;) {
    const LogNumber number = table_.all()[at]->number();
    if (directory_of(number) == directory) table_.destroy(number);
  }
  logs_.directories()[directory].logs->fail();
}

void ReplicaManager::apply_health(const NodeHealth& health) {
  context_.health = health;
  for (size_t at = 0; at < context_.disks.size(); ++at) {
    const bool is_critical = std::ranges::count(health.critical_directories, at) > 0;
    if ((context_.disks[at] == DiskState::critical) == is_critical) continue;
    context_.disks[at] = is_critical ? DiskState::critical : DiskState::usable;
    update_disk_states(applier_.image());
  }
  if (health.has_isolation_changed) applier_.reapply_all();
}

void ReplicaManager::update_disk_states(const MetadataImage& image) {
  has_full_disks_ = std::ranges::any_of(image.brokers(), [](const auto& entry) { return !entry.second->full.empty(); });
  const BrokerImage* self = image.find_broker(context_.self);
  for (size_t at = 0; at < context_.disks.size(); ++at) {
    has_full_disks_ |= context_.disks[at] == DiskState::critical;
    if (context_.disks[at] == DiskState::critical) continue;
    const bool is_full = self != nullptr && std::ranges::binary_search(self->full, logs_.directories()[at].id);
    context_.disks[at] = is_full ? DiskState::full : DiskState::usable;
  }
  if (!has_full_disks_) return;
  // A write that waits for its log to be loaded is refused now. On a full disk, that load may not end.
  for (const std::unique_ptr<Replica>& replica : table_.all()) {
    if (replica->is_leader() && !replica->ready()) replica->mark_changed();
  }
}

bool ReplicaManager::has_full_replica(const Replica& replica) const {
  if (!has_full_disks_) return false;
  const PartitionImage* partition = applier_.image().find_partition(replica.topic_id(), replica.partition().partition);
  const auto is_full = [&](BrokerId id) {
    const BrokerImage* broker = applier_.image().find_broker(id);
    return broker != nullptr && !broker->fenced &&
           std::ranges::binary_search(broker->full, partition->directory_of(id).value_or(Uuid()));
  };
  return replica.disk_state() != DiskState::usable ||
         (partition != nullptr && std::ranges::any_of(partition->replicas(), is_full));
}

// The controller has removed full replicas from the ISR, where enough others have space.
std::string ReplicaManager::find_full_disk(const Replica& replica) const {
  const auto node = [](BrokerId id) { return "node " + std::to_string(id.value()); };
  if (replica.disk_state() != DiskState::usable) {
    const Disk& disk = logs_.directory(replica.number()).disk;
    return "The disk of " + std::string(disk.name()) + " on " + node(context_.self) + " is full.";
  }
  const TopicImage* topic = applier_.image().find_topic(replica.topic_id());
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(replica.partition().partition);
  if (partition == nullptr) return {};
  for (const BrokerId id : partition->isr()) {
    const BrokerImage* broker = applier_.image().find_broker(id);
    if (broker != nullptr && std::ranges::binary_search(broker->full, partition->directory_of(id).value_or(Uuid())))
      return "A disk of " + node(id) + " is full, and too few other replicas are in sync.";
  }
  return {};
}

}  // namespace ottla
