#include "core/replica/replica_manager.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/io/whole_file.h"
#include "core/model/limits.h"
#include "core/model/settings_handles.h"
#include "core/model/topic_name.h"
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

constexpr Duration kCreateRetryDelay = Duration::from_ms(5);
constexpr Duration kLoadRetryDelay = Duration::from_s(1);

constexpr Duration kReplicationRetryAfter = Duration::from_s(1);
constexpr size_t kLogInfosReportedMax = 1000;

constexpr Duration kIdleScanInterval = Duration::from_s(10);
constexpr Duration kIdleScanStep = Duration::from_ms(100);
constexpr size_t kIdleScanLogsMax = 1024;
constexpr size_t kIdleScanFlushesMax = 8;  // logs that begin to write in one step: others need the disk too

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
ReplicaManager::LogLocation ReplicaManager::locate(const TopicImage& topic, PartitionIndex partition) const {
  for (size_t index = 0; index < directories_.size(); ++index) {
    Log* log = directories_[index].logs->find({topic.name, partition});
    if (log != nullptr && (log->topic_id() == topic.id || log->topic_id().is_zero())) {
      return {.directory = index, .log = log};
    }
  }
  return {};
}

Replica* ReplicaManager::find(const TopicImage& topic, PartitionIndex partition) {
  Replica* replica = get_or_create(topic, partition);
  if (replica != nullptr) replica->last_used_ = now_;
  return replica;
}

Replica* ReplicaManager::get_or_create(const TopicImage& topic, PartitionIndex partition) {
  if (Replica** known = by_partition_.find({topic.id, partition})) return *known;
  // The caller's image may be an older one.
  const TopicImage* now = image_->find_topic(topic.id);
  const PartitionImage* image = now == nullptr ? nullptr : now->find(partition);
  if (image == nullptr || !image->has_replica(options_.self) || stopping_) return nullptr;
  LogLocation location = locate(*now, partition);
  if (location.log == nullptr) location = create_log(*now, partition);
  if (location.log == nullptr) return nullptr;

  auto made = std::make_unique<Replica>(context_, *location.log, now->id);
  Replica* replica = made.get();
  by_partition_[{now->id, partition}] = replica;
  replicas_.emplace(replica->number(), std::move(made));
  apply_image(*replica, *now, *image);
  location.log->load();
  return replica;
}

Replica* ReplicaManager::find(LogNumber number) {
  const auto found = replicas_.find(number);
  return found == replicas_.end() ? nullptr : found->second.get();
}

const Log* ReplicaManager::find_log(const TopicImage& topic, PartitionIndex partition) const {
  return locate(topic, partition).log;
}

Replica* ReplicaManager::replica_of(Log& log) {
  const TopicImage* topic = image_->find_topic(log.topic_id());
  return topic == nullptr ? nullptr : get_or_create(*topic, log.partition().partition);
}

void ReplicaManager::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  context_.now = now;
  for (const Directory& directory : directories_) directory.logs->tick(now, wall);
  if (stopping_) return;
  if (now >= load_retry_at_) {
    load_retry_at_ = Instant::never();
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
  Instant next = std::min(load_retry_at_, maintenance_.next_deadline());
  if (!stopping_) next = std::min({next, next_idle_scan_, context_.next_deadline, traffic_.next_deadline()});
  if (!to_create_.empty() && !stopping_) next = std::min(next, now_ + kCreateRetryDelay);
  for (const Directory& directory : directories_) next = std::min(next, directory.logs->next_deadline());
  // DeleteRecords has raised a log start. The next tick takes note of it and schedules a checkpoint.
  return context_.log_starts.empty() || stopping_ ? next : std::min(next, now_);
}

void ReplicaManager::sync() {
  for (const Directory& directory : directories_) directory.logs->sync_due();
}

bool ReplicaManager::completed(JobId id, JobResult&& result) {
  bool ours = maintenance_.completed(id, *result, now_);
  for (const Directory& directory : directories_) {
    ours = ours || directory.logs->completed(id, std::move(result));
  }
  if (ours) dispatch_log_notices(id);
  continue_stopping();
  return ours;
}

// Replicas get the directories' notices at once, so that none of them lags behind its log.
void ReplicaManager::dispatch_log_notices(std::optional<JobId> job) {
  for (const Directory& directory : directories_) {
    for (const LogChangeEvent& notice : directory.logs->take_change_events()) {
      Replica* replica = find(notice.log);
      if (replica == nullptr) {
        context_.changed.push_back(notice.log);
        continue;
      }
      replica->on_log_notice(job);
      if (replica->log().state() != LogState::dormant) continue;
      to_load_.push_back(notice.log);
      load_retry_at_ = std::min(load_retry_at_, now_ + kLoadRetryDelay);
    }
  }
}

std::span<const ReplicaNotice> ReplicaManager::take_change_events() {
  dispatch_log_notices(std::nullopt);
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

void ReplicaManager::destroy_replica(LogNumber number) {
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

// --- Metadata

void ReplicaManager::apply(const ImagePtr& image, const MetadataDelta& delta) {
  const bool first = !has_image();
  image_ = image;
  for (const TopicChange& change : delta.topics()) {
    if (change.after != nullptr) continue;
    for (size_t index = 0; index < change.before->partitions.size(); ++index) {
      remove(*change.before, PartitionIndex(static_cast<int32_t>(index)));
    }
    settings_.erase(change.before->id);
  }
  apply_settings(delta);
  if (first) on_first_image();
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) continue;
    for (const PartitionIndex index : change.partitions) apply_partition(*change.after, index);
  }
  warn_of_missing_directories(delta);
}

void ReplicaManager::warn_of_missing_directories(const MetadataDelta& delta) {
  struct Missing {
    size_t count = 0;
    std::string first;
  };
  std::map<Uuid, Missing> missing;  // partitions by their directory
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) continue;
    for (const PartitionIndex index : change.partitions) {
      const PartitionImage& image = *change.after->find(index);
      if (choose_directory(image).has_value() || locate(*change.after, index).log != nullptr) continue;
      Missing& lost = missing[*image.directory_of(options_.self)];
      if (lost.count++ == 0) lost.first = TopicPartition{change.after->name, index}.text();
    }
  }
  for (const auto& [directory, lost] : missing) {
    if (!missing_directories_.insert(directory).second) continue;
    sink_.warn(
        "a data directory is missing. Its partitions are replicated again from other nodes, where these have them",
        {{"directory", directory.text()}, {"partitions", lost.count}, {"first", lost.first}});
  }
}

void ReplicaManager::on_first_image() {
  reconcile_logs();
  maintenance_.begin(now_);
  next_idle_scan_ = now_;
}

// Compares the logs that lie in the directories with the first image.
void ReplicaManager::reconcile_logs() {
  for (size_t directory = 0; directory < directories_.size(); ++directory) {
    for (const TopicPartition& partition : directories_[directory].logs->partitions()) {
      if (partition.topic == kMetadataTopic) continue;
      reconcile_log(directory, *directories_[directory].logs->find(partition));
    }
  }
}

void ReplicaManager::reconcile_log(size_t directory, Log& log) {
  // mark_stray() destroys the log.
  const TopicPartition partition = log.partition();  // NOLINT(performance-unnecessary-copy-initialization)
  const TopicImage* topic = image_->find_topic(partition.topic);
  const PartitionImage* image = topic == nullptr ? nullptr : topic->find(partition.partition);
  if (image == nullptr) return mark_stray(directory, log, "no such partition");
  if (!image->has_replica(options_.self)) return mark_stray(directory, log, "not on this broker");
  if (belongs_to_other_topic(directory, log, topic->id))
    return mark_stray(directory, log, "another topic of that name");
  log.expect_topic(topic->id);
  if (locate(*topic, partition.partition).log != &log) return mark_stray(directory, log, "in two data directories");
  log.set_settings(settings_of(*topic)->log);
}

// The directory's checkpoint has the topic id of each log, but it may be out of date: if a topic was deleted and
// created anew since, the checkpoint has the old id. The partition's own file then has the new one. Without such a file
// the checkpoint is right, and if neither knows the log, its name is trusted.
bool ReplicaManager::belongs_to_other_topic(size_t directory, Log& log, const TopicId& topic) {
  if (log.topic_id() == topic) return false;
  const bool known = !log.topic_id().is_zero();
  const std::string path = log.directory() + "/" + std::string(kPartitionMetadataFile);
  const auto bytes = read_whole_file(directories_[directory].logs->disk, path, limits::kPartitionMetadataSizeMax);
  if (!bytes.ok()) return known;
  const auto id = decode_partition_metadata(*bytes);
  return id.ok() ? *id != topic : known;
}

// Kafka calls such a partition stray. Its topic may have been deleted while this broker was down; but a wrong or a lost
// metadata log looks the same, so nothing is deleted.
void ReplicaManager::mark_stray(size_t directory, Log& log, std::string_view why) {
  // mark_stray() destroys the log.
  const TopicPartition partition = log.partition();  // NOLINT(performance-unnecessary-copy-initialization)
  const auto stray_path = directories_[directory].logs->mark_stray(partition);
  if (stray_path.ok()) {
    sink_.warn("set a stray partition aside", {{"partition", partition.text()}, {"why", why}, {"folder", *stray_path}});
  } else {
    sink_.error("left a stray partition in place",
                {{"partition", partition.text()}, {"why", why}, {"error", text(stray_path.error().code())}});
  }
}

void ReplicaManager::apply_partition(const TopicImage& topic, PartitionIndex index) {
  const PartitionImage& image = *topic.find(index);
  if (!image.has_replica(options_.self)) return remove(topic, index);
  if (needs_unclean_recovery(image)) {
    leaderless_.emplace(topic.id, index);
  } else {
    leaderless_.erase({topic.id, index});
  }
  if (Replica** known = by_partition_.find({topic.id, index})) {
    apply_image(**known, topic, image);
    return;
  }
  if (locate(topic, index).log == nullptr) {
    // Only the next image of the partition can change that, so there is no retry.
    if (!choose_directory(image).has_value()) return;
    if (created_in_turn_ == kCreationsPerTurnMax) {
      to_create_.emplace_back(topic.id, index);
      return;
    }
    ++created_in_turn_;
    if (image.replicas().size() == 1) (void)create_log(topic, index);
  }
  if (image.replicas().size() > 1) start_replication(topic, index);
}

// A sound controller never lowers a leader epoch, but a PartitionRecord can state any.
void ReplicaManager::apply_image(Replica& replica, const TopicImage& topic, const PartitionImage& image) {
  if (image.leader_epoch >= replica.leader_epoch()) return replica.apply_image(image, *settings_of(topic));
  sink_.error("ignored a partition change with an older leader epoch", {{"partition", replica.partition().text()},
                                                                        {"leader_epoch", image.leader_epoch.value()},
                                                                        {"current", replica.leader_epoch().value()}});
}

// Thousands of new partitions are made a few in each turn, and the next ones when those are synced: the loop has other
// work, and each new partition keeps a file open until then. A partition that is looked up earlier is made at once
// (get_or_create()).
void ReplicaManager::create_pending_logs() {
  created_in_turn_ = 0;
  const bool busy = std::any_of(directories_.begin(), directories_.end(),
                                [](const Directory& directory) { return directory.logs->syncing(); });
  while (!busy && !to_create_.empty() && created_in_turn_ < kCreationsPerTurnMax) {
    const auto [id, index] = to_create_.front();
    to_create_.pop_front();
    const TopicImage* topic = image_->find_topic(id);
    if (topic != nullptr && topic->find(index) != nullptr) apply_partition(*topic, index);
  }
}

// The replica is gone after this call. Requests that wait for it are woken by its number.
void ReplicaManager::remove(const TopicImage& topic, PartitionIndex index) {
  leaderless_.erase({topic.id, index});
  const TopicPartition partition{topic.name, index};
  const LogLocation location = locate(topic, index);
  if (location.log == nullptr || location.log->topic_id() != topic.id) return;
  destroy_replica(location.log->number());
  if (const auto removed = directories_[location.directory].logs->remove(partition); !removed.ok()) {
    sink_.error("could not delete a partition",
                {{"partition", partition.text()}, {"error", text(removed.error().code())}});
  }
}

// If the image names no directory, the one with the fewest partitions takes the log. If the directory is not here, it
// is not mounted or its disk is lost, and an empty log elsewhere would pass for the whole partition.
std::optional<size_t> ReplicaManager::choose_directory(const PartitionImage& image) const {
  if (image.has_assigned_directory(options_.self)) {
    const auto named = std::ranges::find(directories_, *image.directory_of(options_.self), &Directory::id);
    if (named == directories_.end()) return std::nullopt;
    return static_cast<size_t>(named - directories_.begin());
  }
  size_t chosen = 0;
  for (size_t at = 0; at < directories_.size(); ++at) {
    if (directories_[at].logs->partition_count() < directories_[chosen].logs->partition_count()) chosen = at;
  }
  return chosen;
}

ReplicaManager::LogLocation ReplicaManager::create_log(const TopicImage& topic, PartitionIndex index) {
  const TopicPartition partition{topic.name, index};
  const std::optional<size_t> directory = choose_directory(*topic.find(index));
  if (!directory.has_value()) return {};
  const size_t chosen = *directory;
  if (directories_[chosen].logs->stopping()) return {};
  // A log of that name may be left from an earlier topic, if it could be neither deleted nor set aside.
  if (Log* other = directories_[chosen].logs->find(partition); other != nullptr) {
    mark_stray(chosen, *other, "another topic of that name");
    if (directories_[chosen].logs->find(partition) != nullptr) return {};
  }
  const auto made = directories_[chosen].logs->create(partition, topic.id, settings_of(topic)->log);
  if (!made.ok()) {
    if (made.error() == LogError::not_ready) return {};  // an earlier log of that name is still being removed
    sink_.warn("could not create a partition", {{"partition", partition.text()}, {"error", text(made.error().code())}});
    return {};
  }
  return {.directory = chosen, .log = *made};
}

TopicSettingsPtr ReplicaManager::settings_of(const TopicImage& topic) {
  const ConfigMap* configs = image_->configs(ConfigResource::Type::topic, topic.name);
  if (configs == nullptr || configs->empty()) return default_settings_;
  TopicSettingsPtr& settings = settings_[topic.id];
  if (settings == nullptr) {
    settings = topic_settings(topic_values(configs, *options_.node, options_.profile, sink_), *options_.node,
                              options_.ephemeral);
  }
  return settings;
}

void ReplicaManager::apply_settings(const MetadataDelta& delta) {
  const bool first = default_settings_ == nullptr;
  const bool node_changed = std::any_of(delta.configs().begin(), delta.configs().end(), [](const ConfigResource& one) {
    return one.type == ConfigResource::Type::broker;
  });
  if (first || node_changed) {
    default_settings_ = topic_settings(topic_values(nullptr, *options_.node, options_.profile, sink_), *options_.node,
                                       options_.ephemeral);
    settings_.clear();
  }
  if (first) return;
  if (node_changed) {
    image_->for_each_topic([&](const TopicImage& topic) {
      apply_topic_settings(topic);
      return true;
    });
    return;
  }
  for (const ConfigResource& resource : delta.configs()) {
    if (resource.type != ConfigResource::Type::topic) continue;
    const TopicImage* topic = image_->find_topic(resource.name);
    if (topic == nullptr) continue;
    settings_.erase(topic->id);
    apply_topic_settings(*topic);
  }
}

void ReplicaManager::apply_topic_settings(const TopicImage& topic) {
  const TopicSettingsPtr settings = settings_of(topic);
  for (size_t index = 0; index < topic.partitions.size(); ++index) {
    const PartitionIndex partition(static_cast<int32_t>(index));
    if (Replica** known = by_partition_.find({topic.id, partition})) {
      (*known)->apply_settings(*settings);
    } else if (Log* log = locate(topic, partition).log) {
      log->set_settings(settings->log);
    }
  }
}

// --- Replication
//
// A replica of a replicated partition is always in use: a follower must not wait until a request looks it up.

void ReplicaManager::start_replication(const TopicImage& topic, PartitionIndex index) {
  if (get_or_create(topic, index) != nullptr || stopping_) return;
  to_replicate_.emplace_back(topic.id, index);
  load_retry_at_ = std::min(load_retry_at_, now_ + kReplicationRetryAfter);
}

Replica* ReplicaManager::find(const TopicId& topic, PartitionIndex index) {
  Replica** replica = by_partition_.find({topic, index});
  return replica == nullptr ? nullptr : *replica;
}

void ReplicaManager::run_replica_timers() {
  context_.next_deadline = Instant::never();
  for (auto& [number, replica] : replicas_) {
    if (replica->has_request_due()) replica->mark_changed();  // it is sent at the end of the turn
    if (replica->has_other_replicas()) replica->poll();
  }
}

std::vector<ReplicaLogInfo> ReplicaManager::log_infos() {
  std::vector<ReplicaLogInfo> infos;
  for (size_t left = std::min(leaderless_.size(), kLogInfosReportedMax); left > 0; --left) {
    auto at = leaderless_.upper_bound(last_reported_);
    if (at == leaderless_.end()) at = leaderless_.begin();
    last_reported_ = *at;
    const Replica* replica = find(at->first, at->second);
    if (replica == nullptr || !replica->ready()) continue;
    const LeaderEpochs& epochs = replica->log().epochs();
    const Offset end = replica->log_end();
    infos.push_back({.topic = at->first,
                     .index = at->second,
                     .leader_epoch = replica->leader_epoch(),
                     // An epoch may have begun without a batch. If all batches are deleted, it is all that is known.
                     .last_epoch = end > replica->log_start() ? epochs.at(end - 1) : epochs.latest(),
                     .log_end = end});
  }
  return infos;
}

void ReplicaManager::receive(BrokerId from, const ReplicationMessage& message) {
  if (!stopping_) traffic_.receive(from, message, wall_);
}

void ReplicaManager::peer_closed(BrokerId peer) {
  traffic_.peer_closed(peer);
  for (auto& [number, replica] : replicas_) {
    if (replica->has_other_replicas()) replica->on_disconnect(peer);
  }
}

void ReplicaManager::drain_messages(std::vector<ReplicationEnvelope>& out) {
  if (stopping_) return;
  const BrokerImage* self = image_->find_broker(options_.self);
  traffic_.drain_messages(self == nullptr ? -1 : self->epoch, out);
}

void ReplicaManager::on_alter_isr_result(const AlterIsrRequest& request, AlterIsrResult result) {
  Replica* replica = find(request.topic, request.index);
  if (replica == nullptr || replica->as_leader_ == nullptr || replica->leader_epoch() != request.leader_epoch) return;
  replica->as_leader_->on_alter_isr_result(request.partition_epoch, result, now_);
  replica->mark_changed();
}

// --- Idle logs
//
// Unused logs become dormant, so that a broker's memory grows with the partitions in use and not with all of them. A
// scan goes over all logs every kIdleScanInterval, a few at a time. It takes two scans: the first one begins to write
// what a shutdown would write.

void ReplicaManager::unload_idle_logs(Timestamp wall) {
  next_idle_scan_ = now_ + kIdleScanStep;
  size_t begun = 0;
  for (size_t count = 0; count < kIdleScanLogsMax && begun < kIdleScanFlushesMax; ++count) {
    if (idle_scan_directory_ == directories_.size()) {
      const auto idle = Duration::from_ms(options_.node->get(settings::kLogIdleMs));
      idle_scan_directory_ = 0;
      next_idle_scan_ = now_ + std::min(kIdleScanInterval, idle);
      return;
    }
    Log* log = directories_[idle_scan_directory_].logs->next_after(idle_scan_after_);
    if (log == nullptr) {
      ++idle_scan_directory_;
      idle_scan_after_ = {};
      continue;
    }
    idle_scan_after_ = log->partition();
    if (!is_idle(*log, wall)) continue;
    if (log->unload(now_)) {
      destroy_replica(log->number());
    } else if (log->has_running_jobs()) {
      ++begun;
    }
  }
}

// A log without a replica is idle. The metadata log never is: it belongs to no topic.
bool ReplicaManager::is_idle(const Log& log, Timestamp wall) {
  if (log.state() != LogState::ready || image_->find_topic(log.topic_id()) == nullptr) return false;
  const Replica* replica = find(log.number());
  if (replica == nullptr) return true;
  const auto idle = Duration::from_ms(options_.node->get(settings::kLogIdleMs));
  if (replica->has_other_replicas() || leaderless_.contains({replica->topic_id(), log.partition().partition}))
    return false;
  if (replica->replicated_ != nullptr || (replica->last_used_.has_value() && now_ - *replica->last_used_ < idle))
    return false;
  return !maintenance_.needs(log, replica->high_watermark(), wall);
}

}  // namespace ottla
