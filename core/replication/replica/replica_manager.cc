#include "core/replication/replica/replica_manager.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits.h"
#include "core/foundation/model/node_event.h"
#include "core/foundation/model/settings_handles.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/features.h"
#include "core/replication/replica/data_directories.h"
#include "core/replication/replica/replica_log.h"

namespace ottla {
namespace {

std::vector<LogDirectory*> logs_of(const std::vector<ReplicaManager::Directory>& directories) {
  std::vector<LogDirectory*> logs;
  logs.reserve(directories.size());
  for (const ReplicaManager::Directory& directory : directories) logs.push_back(directory.logs);
  return logs;
}

// Work, in the units of turn_budget.h.
constexpr int64_t kApplyWork = 3;   // for a partition whose image has changed
constexpr int64_t kNoticeWork = 3;  // for a replica that has changed
constexpr int64_t kReadFileWork = 15;
constexpr int64_t kLogFilesWork = 100;  // to create, delete or rename a log

// State machines are built on these. They get a change in the same call as the replicas, and expect those to have it.
bool has_state_machines(const TopicImage& topic) {
  return topic.name == kOffsetsTopic || topic.name == kTransactionStateTopic || topic.name == kSchemasTopic;
}
constexpr Duration kLoadRetryDelay = Duration::from_s(1);

constexpr Duration kReplicationRetryAfter = Duration::from_s(1);
constexpr size_t kLogInfosReportedMax = 1000;

constexpr Duration kIdleScanInterval = Duration::from_s(10);
constexpr Duration kIdleScanTimePerReplica = Duration::from_ms(2);
constexpr Duration kIdleScanStep = Duration::from_ms(100);
constexpr size_t kIdleScanLogsMax = 1024;
constexpr size_t kIdleScanFlushesMax = 8;  // logs that begin to write in one step: others need the disk too

// Whether the journal knows of records, and the folder has no segment at all.
bool has_lost_its_files(const Log& log, Disk& disk) {
  const LogManifest& manifest = log.manifest();
  if (!log.may_lack_records() || manifest.status.is_new || manifest.end() == Offset(0)) return false;
  const auto entries = disk.list(log.directory());
  return entries.ok() &&
         std::ranges::none_of(*entries, [](const DirectoryEntry& entry) { return entry.name.ends_with(".log"); });
}

}  // namespace

ReplicaManager::ReplicaManager(const Options& options, std::vector<Directory> directories, Jobs& jobs, Entropy& entropy,
                               LogSink& sink, Instant now)
    : options_(options),
      sink_(sink),
      directories_(std::move(directories)),
      image_(MetadataImage::empty()),
      context_(sink),
      budget_(options.turn_work_max),
      file_budget_(options.turn_work_max),
      notice_budget_(options.turn_work_max),
      maintenance_(*options.node, logs_of(directories_), entropy, options.memory.size() / 8),
      traffic_(*this, context_, *options.node, options.turn_work_max),
      repair_(*this, context_, logs_of(directories_), *options.node, jobs, sink),
      now_(now) {
  context_.disks.resize(directories_.size());
  for (const Directory& directory : directories_) scrubbers_.emplace_back(*directory.logs, *options.node, now);
  context_.self = options.self;
  context_.now = now;
  context_.replication_window_size = options.replication_window_size;
  context_.fetch_from_follower = options.fetch_from_follower;
  context_.isr_timeouts = IsrTimeouts::of(*options.node);
  const size_t share = options.memory.of(MemoryShare::replication);
  context_.tails.size_max = std::min(limits::kLeaderTailsSizeMax, share / 2);
  for (const Directory& directory : directories_) {
    directory.logs->unsynced_size_max = (share - context_.tails.size_max) / directories_.size();
    directory.logs->job_size_max = options.memory.of_one_job();
  }
}

size_t ReplicaManager::memory_size() const {
  size_t size = context_.tails.size;
  for (const Directory& directory : directories_) size += directory.logs->unsynced_memory.size();
  return size;
}

ReplicaManager::~ReplicaManager() = default;

size_t ReplicaManager::directory_of(LogNumber number) const { return ottla::directory_of(number); }

// A log that no checkpoint knew has no topic id until it is loaded. Until then its name is trusted.
// A log without a topic id is the last choice. It may be the empty folder of a creation that failed, which a crash has
// brought back.
ReplicaManager::LogLocation ReplicaManager::locate(const TopicId& topic, const TopicPartition& partition) const {
  for (const TopicId& wanted : {topic, TopicId()}) {
    for (size_t index = 0; index < directories_.size(); ++index) {
      Log* log = directories_[index].logs->has_failed() ? nullptr : directories_[index].logs->find(partition);
      if (log != nullptr && log->topic_id() == wanted) return {.directory = index, .log = log};
    }
  }
  return {};
}

Replica* ReplicaManager::find(const TopicImage& topic, PartitionIndex partition) {
  Replica* replica = get_or_create(topic, partition, JobPriority::request);
  if (replica == nullptr) return nullptr;
  replica->last_used_ = now_;
  if (replica->log().state() == LogState::loading) replica->log().load(JobPriority::request);
  return replica;
}

Replica* ReplicaManager::get_or_create(const TopicImage& topic, PartitionIndex partition, JobPriority load_priority) {
  if (Replica* known = find(topic.id, partition)) return known;
  // The caller's image may be an older one.
  const TopicImage* now = image_->find_topic(topic.id);
  const PartitionImage* image = now == nullptr ? nullptr : now->find(partition);
  if (image == nullptr || !image->has_replica(options_.self) || stopping_) return nullptr;
  const TopicPartition name{now->name, partition};
  reconcile(name);
  LogLocation location = locate(now->id, name);
  if (location.log == nullptr) location = create_log(*now, partition);
  if (location.log == nullptr || is_misplaced(*image, location.directory)) return nullptr;

  Replica* replica = replicas_.emplace_back(std::make_unique<Replica>(context_, *location.log, now->id)).get();
  replica->index_ = replicas_.size() - 1;
  replica->disconnects_seen_ = disconnect_count_;
  by_partition_[{now->id, partition}] = replica;
  by_number_[replica->number()] = replica;
  apply_image(*replica, *now, *image);
  location.log->load(load_priority);
  repair_.on_log_notice(*replica);
  return replica;
}

Replica* ReplicaManager::find(LogNumber number) {
  Replica** replica = by_number_.find(number);
  return replica == nullptr ? nullptr : apply_disconnects(*replica);
}

const Replica* ReplicaManager::peek(const TopicId& topic, PartitionIndex partition) const {
  const auto* replica = by_partition_.find({topic, partition});
  return replica == nullptr ? nullptr : *replica;
}

Replica* ReplicaManager::find_as_it_is(const TopicId& topic, PartitionIndex index) {
  Replica** replica = by_partition_.find({topic, index});
  return replica == nullptr ? nullptr : apply_disconnects(*replica);
}

// A replica that the image no longer has is not destroyed here, because the caller may hold it.
Replica* ReplicaManager::find(const TopicId& id, PartitionIndex index) {
  Replica* replica = find_as_it_is(id, index);
  if (replica == nullptr || (to_apply_.empty() && to_remove_.empty())) return replica;
  const TopicImage* topic = image_->find_topic(id);
  const PartitionImage* image = topic == nullptr ? nullptr : topic->find(index);
  if (image == nullptr || !image->has_replica(options_.self)) return nullptr;
  if (is_misplaced(*image, directory_of(replica->number()))) return nullptr;
  const bool is_current = image->partition_epoch == replica->partition_epoch_ &&
                          image->leader_epoch == replica->leader_epoch() &&
                          settings_of(*topic)->log.get() == &replica->log().settings();
  if (!is_current) apply_image(*replica, *topic, *image);
  return replica;
}

const Log* ReplicaManager::find_log(const TopicImage& topic, PartitionIndex partition) const {
  return locate(topic.id, {topic.name, partition}).log;
}

Replica* ReplicaManager::replica_of(Log& log) {
  const TopicImage* topic = image_->find_topic(log.topic_id());
  return topic == nullptr ? nullptr : get_or_create(*topic, log.partition().partition, JobPriority::background);
}

void ReplicaManager::tick(Instant now, Timestamp wall, const NodeHealth& health) {
  apply_health(health);
  const Timestamp expiry_time = health.is_clock_trusted ? wall : Timestamp::from_ms(0);  // nothing is older than 1970
  now_ = now;
  wall_ = wall;
  context_.now = now;
  for (TurnBudget* budget : {&budget_, &file_budget_, &notice_budget_}) budget->renew();
  for (const Directory& directory : directories_) directory.logs->tick(now, expiry_time);
  if (stopping_) return;
  context_.isr_changes.tick(now);
  traffic_.tick(wall);
  if (now >= load_retry_at_) {
    load_retry_at_ = Instant::never();
    for (const LogNumber number : std::exchange(to_load_, {})) {
      if (Replica* replica = find(number)) replica->log().load();
    }
    to_create_.insert(to_create_.end(), to_replicate_.begin(), to_replicate_.end());
    to_replicate_.clear();
  }
  continue_applying();
  continue_disconnecting();
  run_replica_timers();
  if (first_image_ == nullptr) maintenance_.tick(*this, replicas_, now, expiry_time, health.is_clock_trusted);
  if (first_image_ == nullptr && has_image()) {
    for (Scrubber& scrubber : scrubbers_) scrubber.tick(*this, now, wall);
    repair_.tick(*image_, wall);
  }
  if (has_full_disks_ && std::ranges::count(context_.disks, DiskState::usable) < std::ssize(context_.disks))
    maintenance_.hurry(now);
  if (now >= next_idle_scan_) unload_idle_logs(wall);
}

std::string_view ReplicaManager::catch_up(const TopicImage& topic, PartitionIndex partition) {
  Replica* replica = find(topic, partition);
  return replica == nullptr ? std::string_view() : maintenance_.catch_up(*replica, now_, wall_);
}

Instant ReplicaManager::next_deadline() const {
  if (!context_.changed.empty() && !notice_budget_.has_left()) return now_;
  Instant next = std::max(maintenance_.next_deadline(), now_);
  for (const Directory& directory : directories_) next = std::min(next, directory.logs->next_deadline());
  if (stopping_) return next;
  if (is_applying() || to_disconnect_ > 0) return std::min(next, now_);
  if (!context_.timers.empty()) next = std::min(next, context_.timers.top().first);
  if (has_image()) {
    for (const Scrubber& scrubber : scrubbers_) next = std::min(next, scrubber.next_deadline());
    next = std::min(next, repair_.next_deadline());
  }
  return std::min({next, load_retry_at_, next_idle_scan_, traffic_.next_deadline()});
}

int64_t ReplicaManager::turn_work() const {
  int64_t work = budget_.spent() + file_budget_.spent() + notice_budget_.spent() + traffic_.work();
  for (const Directory& directory : directories_) work += directory.logs->turn_work();
  return work;
}

void ReplicaManager::sync() {
  for (const Directory& directory : directories_) directory.logs->sync_due();
}

bool ReplicaManager::completed(JobId id, JobResult&& result) {
  for (Scrubber& scrubber : scrubbers_) scrubber.job_ended(id, *result, now_);
  bool ours = repair_.completed(id, *result) || maintenance_.completed(id, *result, now_);
  for (const Directory& directory : directories_) {
    ours = ours || directory.logs->completed(id, std::move(result));
  }
  if (ours) dispatch_log_notices(id);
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
      repair_.on_log_notice(*replica);
      if (replica->log().state() != LogState::dormant) continue;
      to_load_.push_back(notice.log);
      load_retry_at_ = std::min(load_retry_at_, now_ + kLoadRetryDelay);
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
  Replica* replica = find(number);
  if (replica == nullptr) return;
  replica->mark_changed();  // requests that wait for it find it gone
  by_partition_.erase({replica->topic_id(), replica->partition().partition});
  by_number_.erase(number);
  const size_t index = replica->index_;
  std::swap(replicas_[index], replicas_.back());
  replicas_[index]->index_ = index;
  replicas_.pop_back();
}

void ReplicaManager::stop() {
  if (std::exchange(stopping_, true)) return;
  // The next start would take what is left of a deleted topic for strays, and keep it for ever.
  for (PendingPartitions& pending : to_remove_) {
    while (pending.next < pending.count) remove(pending.topic, {pending.name, pending.take()});
  }
  maintenance_.stop();
  for (const Directory& directory : directories_) directory.logs->stop();
}

bool ReplicaManager::stopped() const {
  return stopping_ && std::all_of(directories_.begin(), directories_.end(),
                                  [](const Directory& directory) { return directory.logs->stopped(); });
}

// --- Metadata

void ReplicaManager::apply(const ImagePtr& image, const MetadataDelta& delta) {
  if (!has_image()) {
    first_image_ = image;
    maintenance_.begin(now_);
  }
  image_ = image;
  if (const BrokerImage* self = image->find_broker(options_.self)) {
    for (const Directory& directory : directories_) directory.logs->journal.begin_serving(self->epoch);
  }
  apply_settings(delta);
  update_disk_states();
  repair_.on_image();
  for (const TopicChange& change : delta.topics()) {
    if (change.after != nullptr) continue;
    const TopicImage& topic = *change.before;
    settings_.erase(topic.id);
    PendingPartitions all{.topic = topic.id, .name = topic.name, .listed = {}, .count = topic.partitions.size()};
    while (has_state_machines(topic) && all.next < all.count) remove(topic.id, {topic.name, all.take()});
    removing_.insert(topic.id);
    to_remove_.push_back(std::move(all));
  }
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) continue;
    const TopicImage& topic = *change.after;
    if (has_state_machines(topic)) {
      for (const PartitionIndex index : change.partitions) apply_partition(topic.id, index, Creation::in_order);
      continue;
    }
    PendingPartitions changed{.topic = topic.id, .name = {}, .listed = {}, .count = change.partitions.size()};
    if (changed.count < topic.partitions.size())
      changed.listed.assign(change.partitions.begin(), change.partitions.end());
    to_apply_.push_back(std::move(changed));
  }
  continue_applying();
}

// Each partition is compared with the newest image. It may skip some, as it does when several changes are read at once.
void ReplicaManager::continue_applying() {
  while (!to_remove_.empty() && file_budget_.has_left()) {
    PendingPartitions& pending = to_remove_.front();
    file_budget_.spend(1);
    if (pending.next < pending.count) remove(pending.topic, {pending.name, pending.take()});
    if (pending.next < pending.count) continue;
    removing_.erase(pending.topic);
    to_remove_.pop_front();
  }
  continue_reconciling();
  while (!to_apply_.empty() && budget_.has_left()) {
    PendingPartitions& pending = to_apply_.front();
    if (pending.next < pending.count) apply_partition(pending.topic, pending.take(), Creation::in_order);
    if (pending.next == pending.count) to_apply_.pop_front();
  }
  while (!to_create_.empty() && file_budget_.has_left()) {
    const auto [topic, index] = to_create_.front();
    to_create_.pop_front();
    file_budget_.spend(1);
    apply_partition(topic, index, Creation::now);
  }
  if (to_apply_.empty()) warn_of_missing_directories();
}

void ReplicaManager::warn_of_missing_directories() {
  for (auto& [directory, lost] : missing_directories_) {
    if (std::exchange(lost.is_logged, true)) continue;
    sink_.warn(
        "a data directory is missing. Its partitions are replicated again from other nodes, where these have them",
        {{"directory", directory.text()}, {"partitions", lost.partition_count}, {"first", lost.first}});
  }
}

// Compares the logs that the start has found with the first image. Maintenance waits until all are compared.
void ReplicaManager::continue_reconciling() {
  while (first_image_ != nullptr && file_budget_.has_left()) {
    if (reconciled_.directory == directories_.size()) {
      first_image_ = nullptr;
      next_idle_scan_ = now_;
    } else if (Log* log = directories_[reconciled_.directory].logs->next_after(reconciled_.after)) {
      reconciled_.after = log->partition();
      reconcile_log(reconciled_.directory, *log);
    } else {
      reconciled_ = {.directory = reconciled_.directory + 1};
    }
  }
}

// A partition that is needed earlier is compared at once. To compare it again changes nothing.
void ReplicaManager::reconcile(const TopicPartition& partition) {
  for (size_t directory = 0; first_image_ != nullptr && directory < directories_.size(); ++directory) {
    if (Log* log = directories_[directory].logs->find(partition)) reconcile_log(directory, *log);
  }
}

void ReplicaManager::reconcile_log(size_t directory, Log& log) {
  file_budget_.spend(1);
  if (log.is_metadata_log() || !directories_[directory].logs->was_found(log)) return;
  // The disk may be back at the next start, before the controller has heard of its failure. Its logs count then.
  if (directories_[directory].logs->has_failed()) return;
  const TopicImage* topic = first_image_->find_topic(log.partition().topic);
  const PartitionImage* image = topic == nullptr ? nullptr : topic->find(log.partition().partition);
  if (image == nullptr) return mark_stray(directory, log, kNoSuchPartition);
  if (!image->has_replica(options_.self)) return mark_stray(directory, log, "not on this broker");
  if (belongs_to_other_topic(directory, log, topic->id))
    return mark_stray(directory, log, "another topic of that name");
  if (!log.topic_id().is_zero()) log.expect_topic(topic->id);
  // A disk that had failed may be back. Its replica was made anew in the directory that the image names.
  const std::optional<size_t> named =
      image->has_assigned_directory(options_.self) ? choose_directory(*image) : std::nullopt;
  Log* kept = named.has_value() ? directories_[*named].logs->find(log.partition()) : nullptr;
  // The folder may have been moved to a disk that was not mounted at the next start, which has left an empty one here.
  for (size_t other = 0; kept != nullptr && other < directories_.size(); ++other) {
    Log* moved = other == *named ? nullptr : directories_[other].logs->find(log.partition());
    if (moved == nullptr || !moved->manifest().needs_import() || belongs_to_other_topic(other, *moved, topic->id) ||
        !has_lost_its_files(*kept, directories_[*named].logs->disk))
      continue;
    mark_stray(*named, *kept, "its folder was moved");
    if (directory == *named) return;
    kept = moved;
    break;
  }
  if (kept == nullptr) kept = locate(topic->id, log.partition()).log;
  if (kept != &log) return mark_stray(directory, log, "in two data directories");
  log.expect_topic(topic->id);
}

// The journal has the topic id of each log, unless the log is to be imported. The partition's own file counts if the two
// differ, because somebody may have put back an older journal. If neither knows the log, its name is trusted.
bool ReplicaManager::belongs_to_other_topic(size_t directory, Log& log, const TopicId& topic) {
  if (log.topic_id() == topic) return false;
  file_budget_.spend(kReadFileWork);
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
  file_budget_.spend(kLogFilesWork);
  destroy_replica(log.number());
  const auto stray_path = directories_[directory].logs->mark_stray(partition);
  if (stray_path.ok()) {
    report_event(sink_, NodeEvent::stray_set_aside,
                 {{"partition", partition.text()}, {"why", why}, {"folder", *stray_path}});
  } else {
    sink_.error("left a stray partition in place",
                {{"partition", partition.text()}, {"why", why}, {"error", text(stray_path.error().code())}});
  }
}

void ReplicaManager::apply_partition(const TopicId& id, PartitionIndex index, Creation creation) {
  budget_.spend(1);
  const TopicImage* topic = image_->find_topic(id);
  if (topic == nullptr || topic->find(index) == nullptr) return;  // it is in to_remove_
  const PartitionImage& image = *topic->find(index);
  if (!image.has_replica(options_.self)) {
    const int64_t before = file_budget_.spent();
    remove(id, {topic->name, index});
    return budget_.spend(file_budget_.spent() - before);  // it cannot wait for the other budget
  }
  budget_.spend(kApplyWork);
  if (needs_unclean_recovery(image)) {
    leaderless_.emplace(id, index);
  } else {
    leaderless_.erase({id, index});
  }
  if (!image.adding().empty()) {
    const LogLocation old = locate(id, {topic->name, index});
    if (old.log != nullptr && is_misplaced(image, old.directory))
      mark_stray(old.directory, *old.log, "added again, in another data directory");
  }
  if (Replica* known = find_as_it_is(id, index)) {
    report_if_moved(id, index, image, directory_of(known->number()));
    return apply_image(*known, *topic, image);
  }

  const TopicPartition partition{topic->name, index};
  const int64_t before = file_budget_.spent();
  reconcile(partition);
  budget_.spend(file_budget_.spent() - before);
  if (const LogLocation found = locate(id, partition); found.log != nullptr) {
    found.log->set_settings(settings_of(*topic)->log);
    report_if_moved(id, index, image, found.directory);
    // Only a replica reports the loss, and no request may come to make one.
    if (found.log->state() == LogState::dormant &&
        has_lost_its_files(*found.log, directories_[found.directory].logs->disk))
      return start_replication(*topic, index);
  } else if (!choose_directory(image).has_value()) {
    // Only the next image of the partition can change that, so there is no retry.
    MissingDirectory& lost = missing_directories_[*image.directory_of(options_.self)];
    if (lost.partition_count++ == 0) lost.first = partition.text();
    return;
  } else if (creation == Creation::in_order && (!file_budget_.has_left() || !to_create_.empty())) {
    // A partition that is looked up earlier is made at once (get_or_create()).
    to_create_.emplace_back(id, index);
    return;
  } else if (image.replicas().size() == 1) {
    (void)create_log(*topic, index);
  }
  if (image.replicas().size() > 1) start_replication(*topic, index);
}

// The controller has to know which replicas the loss of a disk takes with it.
void ReplicaManager::report_if_moved(const TopicId& topic, PartitionIndex index, const PartitionImage& image,
                                     size_t directory) {
  const Directory& found = directories_[directory];
  if (!image.has_assigned_directory(options_.self) || image.directory_of(options_.self) == found.id ||
      found.logs->has_failed())
    return;
  context_.alter_isr_requests.push_back({.topic = topic, .index = index, .members = {}, .directory = found.id});
}

// A sound controller never lowers a leader epoch, but a PartitionRecord can state any.
void ReplicaManager::apply_image(Replica& replica, const TopicImage& topic, const PartitionImage& image) {
  if (image.leader_epoch >= replica.leader_epoch()) {
    const bool was_in_isr = replica.in_isr_;
    replica.apply_image(image, *settings_of(topic));
    if (image.recovering) keep_damaged_folders(topic.id, replica.partition(), image.leader_epoch);
    if (was_in_isr || !replica.in_isr_ || !replica.ready()) return;
    if (!repair_.on_joined_isr(replica)) keep_damaged_folders(topic.id, replica.partition(), image.leader_epoch);
    return delete_damaged_folders(topic.id, replica.partition());
  }
  sink_.error("ignored a partition change with an older leader epoch", {{"partition", replica.partition().text()},
                                                                        {"leader_epoch", image.leader_epoch.value()},
                                                                        {"current", replica.leader_epoch().value()}});
}

// The replica is gone after this call. Requests that wait for it are woken by its number.
void ReplicaManager::remove(const TopicId& topic, const TopicPartition& partition) {
  leaderless_.erase({topic, partition.partition});
  delete_damaged_folders(topic, partition);
  repair_.on_removed(partition);
  reconcile(partition);
  const LogLocation location = locate(topic, partition);
  if (location.log == nullptr || location.log->topic_id() != topic) return;
  file_budget_.spend(kLogFilesWork);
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
    if (named == directories_.end() || named->logs->has_failed()) return std::nullopt;
    return static_cast<size_t>(named - directories_.begin());
  }
  size_t chosen = 0;
  for (size_t at = 0; at < directories_.size(); ++at) {
    if (directories_[at].logs->has_failed()) continue;
    if (directories_[at].logs->partition_count() < directories_[chosen].logs->partition_count()) chosen = at;
  }
  return chosen;
}

// A node may miss the image in which a replica was removed, before it was added again. Its old log must not join the ISR
// from another directory than the image names, or the controller would not know what a failure of that disk takes.
bool ReplicaManager::is_misplaced(const PartitionImage& image, size_t directory) const {
  const auto has_self = [this](std::span<const BrokerId> ids) { return std::ranges::count(ids, options_.self) > 0; };
  return has_self(image.adding()) && !has_self(image.isr()) && !has_self(image.elr()) &&
         image.has_assigned_directory(options_.self) && choose_directory(image).value_or(directory) != directory;
}

ReplicaManager::LogLocation ReplicaManager::create_log(const TopicImage& topic, PartitionIndex index) {
  const TopicPartition partition{topic.name, index};
  const std::optional<size_t> directory = choose_directory(*topic.find(index));
  if (!directory.has_value()) return {};
  const size_t chosen = *directory;
  if (directories_[chosen].logs->stopping()) return {};
  file_budget_.spend(kLogFilesWork);
  if (Log* other = directories_[chosen].logs->find(partition);
      other != nullptr && removing_.contains(other->topic_id())) {
    remove(TopicId(other->topic_id()), partition);
  }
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
    settings = topic_settings(topic_values(configs, *options_.node, options_.profile, sink_), *options_.node);
  }
  return settings;
}

void ReplicaManager::apply_settings(const MetadataDelta& delta) {
  const bool first = default_settings_ == nullptr;
  const bool node_changed =
      std::any_of(delta.configs().begin(), delta.configs().end(),
                  [](const ConfigResource& changed) { return changed.type == ConfigResource::Type::broker; });
  if (first || node_changed) {
    default_settings_ = topic_settings(topic_values(nullptr, *options_.node, options_.profile, sink_), *options_.node);
    settings_.clear();
  }
  if (first) return;
  const auto apply_to = [&](const TopicImage& topic) {
    settings_.erase(topic.id);
    apply_again(topic);
    return true;
  };
  if (node_changed) {
    image_->for_each_topic(apply_to);
    return;
  }
  for (const ConfigResource& resource : delta.configs()) {
    const TopicImage* topic =
        resource.type == ConfigResource::Type::topic ? image_->find_topic(resource.name) : nullptr;
    if (topic != nullptr) apply_to(*topic);
  }
}

void ReplicaManager::apply_again(const TopicImage& topic) {
  to_apply_.push_back({.topic = topic.id, .name = {}, .listed = {}, .count = topic.partitions.size()});
}

// --- Replication
//
// A replica of a replicated partition is always in use: a follower must not wait until a request looks it up.

void ReplicaManager::start_replication(const TopicImage& topic, PartitionIndex index) {
  if (get_or_create(topic, index, JobPriority::background) != nullptr || stopping_) return;
  to_replicate_.emplace_back(topic.id, index);
  load_retry_at_ = std::min(load_retry_at_, now_ + kReplicationRetryAfter);
}

void ReplicaManager::run_replica_timers() {
  while (!context_.timers.empty() && context_.timers.top().first <= now_ && budget_.has_left()) {
    const auto [at, number] = context_.timers.top();
    context_.timers.pop();
    budget_.spend(1);
    Replica* replica = find(number);
    if (replica == nullptr || replica->timer_ != at) continue;
    replica->timer_ = Instant::never();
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
    if (replica == nullptr) continue;
    // Without an epoch, a damaged replica is elected only if no intact one has records. It then mends its log.
    if (replica->log().state() == LogState::quarantined && image_->feature(kOttlaVersion) >= ottla_version::kRepair)
      infos.push_back({at->first, at->second, replica->leader_epoch(), kNoLeaderEpoch, replica->log().log_end()});
    if (!replica->ready()) continue;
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

ReplicationStats ReplicaManager::replication_stats() const {
  ReplicationStats stats{.followers = {}, .throttled_time = traffic_.throttled_time()};
  for (const std::unique_ptr<Replica>& replica : replicas_) {
    const PartitionLeader* leader = replica->as_leader_.get();
    if (leader == nullptr) continue;
    stats.under_replicated_count += leader->is_under_replicated() ? 1 : 0;
    stats.under_min_isr_count += leader->has_min_isr() ? 0 : 1;
    if (!replica->ready()) continue;
    leader->for_each_lag(replica->local_state(), [&](BrokerId id, bool in_sync, int64_t records, Duration time) {
      ReplicationStats::Follower& follower = stats.followers[id];
      follower.lag_records += records;
      follower.lag_time = std::max(follower.lag_time, time);
      if (in_sync || records == 0) return;
      const double share =
          static_cast<double>(records) / static_cast<double>(replica->log_end() - replica->log_start());
      follower.catch_up_size += static_cast<int64_t>(share * static_cast<double>(replica->log().size()));
    });
  }
  return stats;
}

void ReplicaManager::receive(BrokerId from, const ReplicationMessage& message) {
  if (stopping_) return;
  contacted_.insert(from);
  if (const auto* repair = std::get_if<RepairMessage>(&message)) {
    if (has_image() && first_image_ == nullptr) repair_.receive(from, *repair, *image_);
    return;
  }
  traffic_.receive(from, message);
}

// Every replica learns of the closed link before it is used again. A link to a node that is down closes again and
// again, and no replica has a stream on it then.
void ReplicaManager::peer_closed(BrokerId peer) {
  traffic_.peer_closed(peer);
  if (!contacted_.erase(peer)) return;
  disconnects_[peer] = ++disconnect_count_;
  to_disconnect_ = replicas_.size();
  continue_disconnecting();
}

// It goes backwards, so that it misses no replica that takes the place of a destroyed one.
void ReplicaManager::continue_disconnecting() {
  to_disconnect_ = std::min(to_disconnect_, replicas_.size());
  for (; to_disconnect_ > 0 && budget_.has_left(); budget_.spend(1))
    apply_disconnects(replicas_[--to_disconnect_].get());
  if (to_disconnect_ == 0) disconnects_.clear();
}

Replica* ReplicaManager::apply_disconnects(Replica* replica) {
  if (replica->disconnects_seen_ == disconnect_count_) return replica;
  const uint64_t seen = std::exchange(replica->disconnects_seen_, disconnect_count_);
  for (const auto& [peer, count] : disconnects_) {
    if (count > seen && replica->has_other_replicas()) replica->on_disconnect(peer);
  }
  return replica;
}

void ReplicaManager::drain_messages(std::vector<ReplicationEnvelope>& out) {
  if (stopping_) return;
  const BrokerImage* self = image_->find_broker(options_.self);
  const size_t first = out.size();
  repair_.drain_messages(out);
  traffic_.drain_messages(self == nullptr ? -1 : self->epoch, out);
  for (size_t index = first; index < out.size(); ++index) contacted_.insert(out[index].to);
}

void ReplicaManager::on_alter_isr_result(const AlterIsrRequest& request, AlterIsrResult result) {
  if (!request.directory.is_zero()) {
    if (result != AlterIsrResult::none) return;
    to_replicate_.emplace_back(request.topic, request.index);  // which reports it again
    load_retry_at_ = std::min(load_retry_at_, now_ + kReplicationRetryAfter);
    return;
  }
  Replica* replica = find(request.topic, request.index);
  if (replica != nullptr && request.failure != ReplicaFailure::none) return repair_.on_report_result(replica->number());
  if (replica == nullptr || replica->as_leader_ == nullptr || replica->leader_epoch() != request.leader_epoch) return;
  replica->as_leader_->on_alter_isr_result(request.partition_epoch, result, now_);
  replica->mark_changed();
}

// --- Disks and damage

bool ReplicaManager::has_synced_less(size_t directory) const {
  return std::ranges::any_of(replicas_, [&](const std::unique_ptr<Replica>& replica) {
    return replica->as_leader_ != nullptr && directory_of(replica->number()) == directory &&
           replica->log().settings().persisted && replica->as_leader_->has_follower_beyond(replica->log().synced_end());
  });
}

std::vector<DirectoryPosition> ReplicaManager::journal_positions() const {
  std::vector<DirectoryPosition> positions;
  for (const auto& [logs, id] : directories_) {
    const JournalPosition position = logs->journal.position();
    // After a clean stop the logs are complete without the journal. After a crash, whole logs may be missing.
    const bool is_unknown = logs->has_lost_journal && logs->started_clean && position == JournalPosition();
    if (!logs->has_failed() && !is_unknown) positions.push_back({id, position});
  }
  return positions;
}

void ReplicaManager::apply_health(const NodeHealth& health) {
  context_.health = health;
  for (size_t at = 0; at < context_.disks.size(); ++at) {
    const bool is_critical = std::ranges::count(health.critical_directories, at) > 0;
    if ((context_.disks[at] == DiskState::critical) == is_critical) continue;
    context_.disks[at] = is_critical ? DiskState::critical : DiskState::usable;
    update_disk_states();
  }
  if (!health.has_isolation_changed) return;
  image_->for_each_topic([this](const TopicImage& topic) {
    apply_again(topic);
    return true;
  });
}

void ReplicaManager::update_disk_states() {
  has_full_disks_ =
      std::ranges::any_of(image_->brokers(), [](const auto& entry) { return !entry.second->full.empty(); });
  const BrokerImage* self = image_->find_broker(options_.self);
  for (size_t at = 0; at < directories_.size(); ++at) {
    has_full_disks_ |= context_.disks[at] == DiskState::critical;
    if (context_.disks[at] == DiskState::critical) continue;
    const bool is_full = self != nullptr && std::ranges::binary_search(self->full, directories_[at].id);
    context_.disks[at] = is_full ? DiskState::full : DiskState::usable;
  }
}

// The controller has removed full replicas from the ISR, where enough others have space.
std::string ReplicaManager::find_full_disk(const Replica& replica) const {
  const auto node = [](BrokerId id) { return "node " + std::to_string(id.value()); };
  if (replica.disk_state() != DiskState::usable) {
    const Disk& disk = directories_[directory_of(replica.number())].logs->disk;
    return "The disk of " + std::string(disk.name()) + " on " + node(options_.self) + " is full.";
  }
  const TopicImage* topic = image_->find_topic(replica.topic_id());
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(replica.partition().partition);
  if (partition == nullptr) return {};
  for (const BrokerId id : partition->isr()) {
    const BrokerImage* broker = image_->find_broker(id);
    if (broker != nullptr && std::ranges::binary_search(broker->full, partition->directory_of(id).value_or(Uuid())))
      return "A disk of " + node(id) + " is full, and too few other replicas are in sync.";
  }
  return {};
}

void ReplicaManager::fail_directory(size_t directory) {
  for (size_t at = replicas_.size(); at-- > 0;) {
    if (directory_of(replicas_[at]->number()) == directory) destroy_replica(replicas_[at]->number());
  }
  directories_[directory].logs->fail();
}

DiskUsage ReplicaManager::disk_usage() const {
  DiskUsage usage;
  int64_t other_size = 0;
  int64_t other_count = 0;
  const auto is_larger = [](const DiskUsage::Partition& a, const DiskUsage::Partition& b) { return a.size > b.size; };
  for (const Directory& directory : directories_) {
    TopicPartition position{};
    directory.logs->visit_from(position, [&](const Log& log) {
      if (log.is_metadata_log()) return true;
      usage.largest.push_back({log.topic_id(), log.partition().partition, log.size()});
      std::ranges::push_heap(usage.largest, is_larger);
      if (usage.largest.size() <= DiskUsage::kLargestMax) return true;
      std::ranges::pop_heap(usage.largest, is_larger);
      other_size += usage.largest.back().size;
      ++other_count;
      usage.largest.pop_back();
      return true;
    });
  }
  usage.usual_size = other_size / std::max<int64_t>(other_count, 1);
  return usage;
}

void ReplicaManager::replace_log(Log& log, const std::function<void()>& change) {
  const Replica& replica = *find(log.number());
  to_create_.emplace_back(replica.topic_id(), log.partition().partition);
  file_budget_.spend(kLogFilesWork);
  destroy_replica(log.number());
  change();
}

// After an unclean election the folder may have records that the leader lacks. Under another name it is an ordinary stray.
void ReplicaManager::keep_damaged_folders(const TopicId& topic, const TopicPartition& partition, LeaderEpoch epoch) {
  for (const Directory& directory : directories_) {
    const std::optional<std::string> kept = directory.logs->folders().keep_damaged(partition, topic, epoch);
    if (!kept.has_value()) continue;
    sink_.warn("keeps a damaged replica, because the new leader may lack its records",
               {{"partition", partition.text()}, {"folder", *kept}});
  }
}

void ReplicaManager::delete_damaged_folders(const TopicId& topic, const TopicPartition& partition) {
  for (const Directory& directory : directories_) {
    if (!directory.logs->stopping()) directory.logs->folders().delete_damaged(partition, topic);
  }
}

// --- Idle logs
//
// Unused logs become dormant, so that a broker's memory grows with the partitions in use and not with all of them. A
// scan goes over all logs every kIdleScanInterval, a few at a time. It takes two scans: the first one begins to write
// what a shutdown would write.

void ReplicaManager::unload_idle_logs(Timestamp wall) {
  next_idle_scan_ = now_ + kIdleScanStep;
  size_t count = 0;
  size_t begun = 0;
  const auto visit = [&](Log& log) {
    if (is_idle(log, wall)) {
      if (log.unload(now_)) {
        destroy_replica(log.number());
      } else if (log.has_running_jobs()) {
        ++begun;
      }
    }
    return ++count < kIdleScanLogsMax && begun < kIdleScanFlushesMax;
  };
  while (idle_scan_.directory < directories_.size()) {
    if (!directories_[idle_scan_.directory].logs->visit_from(idle_scan_.after, visit)) return;
    idle_scan_ = {.directory = idle_scan_.directory + 1};
  }
  idle_scan_ = {};
  // Many logs are scanned less often, so that an idle node stays idle.
  const Duration interval = std::max(kIdleScanInterval, kIdleScanTimePerReplica * std::ssize(replicas_));
  next_idle_scan_ = now_ + std::min(interval, Duration::from_ms(options_.node->get(settings::kLogIdleMs)));
}

// A log without a replica is idle. The metadata log never is: it belongs to no topic.
bool ReplicaManager::is_idle(const Log& log, Timestamp wall) {
  if (log.state() != LogState::ready) return false;
  const Replica* replica = find(log.number());
  if ((replica != nullptr && replica->has_other_replicas()) || image_->find_topic(log.topic_id()) == nullptr)
    return false;
  if (replica == nullptr) return true;
  if (leaderless_.contains({replica->topic_id(), log.partition().partition})) return false;
  const auto idle = Duration::from_ms(options_.node->get(settings::kLogIdleMs));
  if (replica->replicated_ != nullptr || (replica->last_used_.has_value() && now_ - *replica->last_used_ < idle))
    return false;
  return !maintenance_.needs(log, replica->high_watermark(), wall, now_);
}

}  // namespace ottla
