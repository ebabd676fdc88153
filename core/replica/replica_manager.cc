#include "core/replica/replica_manager.h"

#include <algorithm>
#include <utility>

#include "core/model/settings_handles.h"
#include "core/replica/data_directories.h"
#include "core/replica/replica_log.h"

namespace ottla {

namespace {

std::vector<LogDirectory*> logs_of(const std::vector<ReplicaManager::Directory>& directories) {
  std::vector<LogDirectory*> logs;
  logs.reserve(directories.size());
  for (const ReplicaManager::Directory& directory : directories) logs.push_back(directory.logs);
  return logs;
}

constexpr Duration kCreateAgainAfter = Duration::from_ms(5);
constexpr Duration kLoadAgainAfter = Duration::from_s(1);

}  // namespace

ReplicaManager::ReplicaManager(const Options& options, std::vector<Directory> directories, Jobs& jobs, Entropy& entropy,
                               LogSink& sink, Instant now)
    : options_(options),
      sink_(sink),
      directories_(std::move(directories)),
      image_(MetadataImage::empty()),
      maintenance_(*options.node, logs_of(directories_), jobs, entropy),
      traffic_(*this, context_),
      now_(now) {
  context_.self = options.self;
  context_.now = now;
  context_.replication_window_size = options.replication_window_size;
  context_.fetch_from_follower = options.fetch_from_follower;
  context_.lag_max = Duration::from_ms(options.node->get(settings::kReplicaLagTimeMaxMs));
}

ReplicaManager::~ReplicaManager() = default;

size_t ReplicaManager::directory_of(LogNumber number) const { return ottla::directory_of(number); }

// A log that no checkpoint knew has no topic id until it is loaded. Until then its name is trusted.
ReplicaManager::Place ReplicaManager::place_of(const TopicImage& topic, PartitionIndex partition) const {
  for (size_t index = 0; index < directories_.size(); ++index) {
    Log* log = directories_[index].logs->find({topic.name, partition});
    if (log != nullptr && (log->topic_id() == topic.id || log->topic_id().is_zero())) {
      return {.directory = index, .log = log};
    }
  }
  return {};
}

Replica* ReplicaManager::find(const TopicImage& topic, PartitionIndex partition) {
  Replica* replica = obtain(topic, partition);
  if (replica != nullptr) replica->used_ = now_;
  return replica;
}

Replica* ReplicaManager::obtain(const TopicImage& topic, PartitionIndex partition) {
  if (Replica** known = by_partition_.find({topic.id, partition})) return *known;
  // The caller's image may be an older one.
  const TopicImage* now = image_->find_topic(topic.id);
  const PartitionImage* image = now == nullptr ? nullptr : now->find(partition);
  if (image == nullptr || !image->has_replica(options_.self) || stopping_) return nullptr;
  Place place = place_of(*now, partition);
  if (place.log == nullptr) place = create_log(*now, partition);
  if (place.log == nullptr) return nullptr;

  auto made = std::make_unique<Replica>(context_, *place.log, now->id);
  Replica* replica = made.get();
  by_partition_[{now->id, partition}] = replica;
  replicas_.emplace(replica->number(), std::move(made));
  replica->apply_image(*image, *settings_of(*now));
  place.log->load();
  return replica;
}

Replica* ReplicaManager::find(LogNumber number) {
  const auto found = replicas_.find(number);
  return found == replicas_.end() ? nullptr : found->second.get();
}

const Log* ReplicaManager::find_log(const TopicImage& topic, PartitionIndex partition) const {
  return place_of(topic, partition).log;
}

Replica* ReplicaManager::replica_of(Log& log) {
  const TopicImage* topic = image_->find_topic(log.topic_id());
  return topic == nullptr ? nullptr : obtain(*topic, log.partition().partition);
}

void ReplicaManager::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  context_.now = now;
  for (const Directory& directory : directories_) directory.logs->tick(now, wall);
  if (stopping_) return;
  if (now >= load_again_) {
    load_again_ = Instant::never();
    for (const LogNumber number : std::exchange(to_load_, {})) {
      if (Replica* replica = find(number)) replica->log().load();
    }
    for (const auto& [id, index] : std::exchange(to_replicate_, {})) {
      const TopicImage* topic = image_->find_topic(id);
      if (topic != nullptr && topic->find(index) != nullptr) start_replication(*topic, index);
    }
  }
  if (now >= context_.next_deadline) run_replica_timers();
  create_pending_logs();
  maintenance_.tick(*this, context_, replicas_, now, wall);
  if (now >= next_idle_scan_) unload_idle_logs(wall);
}

Instant ReplicaManager::next_deadline() const {
  Instant next = std::min(load_again_, maintenance_.next_deadline());
  if (!stopping_) next = std::min({next, next_idle_scan_, context_.next_deadline, traffic_.next_deadline()});
  if (!to_create_.empty() && !stopping_) next = std::min(next, now_ + kCreateAgainAfter);
  for (const Directory& directory : directories_) next = std::min(next, directory.logs->next_deadline());
  // DeleteRecords has raised a log start. The next tick takes note of it and schedules a checkpoint.
  return context_.log_starts.empty() || stopping_ ? next : std::min(next, now_);
}

void ReplicaManager::sync() {
  for (const Directory& directory : directories_) directory.logs->sync_promised();
}

bool ReplicaManager::completed(JobId id, JobResult&& result) {
  bool ours = maintenance_.completed(id, *result, now_);
  for (const Directory& directory : directories_) {
    ours = ours || directory.logs->completed(id, std::move(result));
  }
  if (ours) collect(id);
  continue_stopping();
  return ours;
}

// Replicas get the directories' notices at once, so that none of them lags behind its log.
void ReplicaManager::collect(std::optional<JobId> job) {
  for (const Directory& directory : directories_) {
    for (const LogNotice& notice : directory.logs->take_notices()) {
      Replica* replica = find(notice.log);
      if (replica == nullptr) {
        context_.changed.push_back(notice.log);
        continue;
      }
      replica->on_log_notice(job);
      if (replica->log().state() != LogState::dormant) continue;
      to_load_.push_back(notice.log);
      load_again_ = std::min(load_again_, now_ + kLoadAgainAfter);
    }
  }
}

std::span<const ReplicaNotice> ReplicaManager::take_notices() {
  collect(std::nullopt);
  notices_.clear();
  for (const LogNumber number : context_.changed) notices_.push_back({number});
  context_.changed.clear();
  for (const ReplicaNotice& notice : notices_) {
    Replica* replica = find(notice.number);
    if (replica == nullptr) continue;
    replica->changed_ = false;
    if (!replica->has_other_replicas()) continue;
    traffic_.changed(notice.number);
    replica->poll();
  }
  for (size_t index = 0; index < notices_.size(); ++index) {
    Replica* replica = find(notices_[index].number);
    if (replica != nullptr && replica->replicated_ != nullptr) replica->replicated_->notify_observer();
  }
  return notices_;
}

void ReplicaManager::forget(LogNumber number) {
  const auto found = replicas_.find(number);
  if (found == replicas_.end()) return;
  found->second->mark_changed();  // requests that wait for it find it gone
  by_partition_.erase({found->second->topic_id(), found->second->partition().partition});
  replicas_.erase(found);
}

void ReplicaManager::stop() {
  if (std::exchange(stopping_, true)) return;
  maintenance_.stop();
  continue_stopping();
}

// The next start trusts the cleaner checkpoint only after a clean shutdown. So that is saved before the directories
// record the clean shutdown.
void ReplicaManager::continue_stopping() {
  if (!stopping_ || !maintenance_.stopped()) return;
  for (const Directory& directory : directories_) directory.logs->stop();
}

bool ReplicaManager::stopped() const {
  return stopping_ && std::all_of(directories_.begin(), directories_.end(),
                                  [](const Directory& directory) { return directory.logs->stopped(); });
}

}  // namespace ottla
