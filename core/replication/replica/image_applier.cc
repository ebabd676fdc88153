#include "core/replication/replica/image_applier.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

constexpr int64_t kApplyWork = 3;  // for a partition whose image has changed, in the units of turn_budget.h
constexpr Duration kApplyRetryDelay = Duration::from_s(1);

// The coordinators that are built on these topics get an image right after the replicas, and expect it to be applied.
bool has_state_machines(const TopicImage& topic) {
  return topic.name == kOffsetsTopic || topic.name == kTransactionStateTopic || topic.name == kSchemasTopic;
}

}  // namespace

void ImageApplier::apply(const ImagePtr& image, const MetadataDelta& delta) {
  if (!has_image()) logs_.begin_reconciling(image);
  image_ = image;
  apply_settings(delta);
  for (const TopicChange& change : delta.topics()) {
    if (change.after != nullptr) continue;
    const TopicImage& topic = *change.before;
    settings_.erase(topic.id);
    PendingPartitions all{.topic = topic.id, .name = topic.name, .count = topic.partitions.size()};
    while (has_state_machines(topic) && all.next < all.count) remove(topic.id, {topic.name, all.take()});
    removing_.insert(topic.id);
    to_remove_.push_back(std::move(all));
  }
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) continue;
    const TopicImage& topic = *change.after;
    if (has_state_machines(topic)) {
      for (const PartitionIndex index : change.partitions) apply_partition({topic.id, index}, Creation::in_order);
      continue;
    }
    PendingPartitions changed{.topic = topic.id, .count = change.partitions.size()};
    if (changed.count < topic.partitions.size())
      changed.listed.assign(change.partitions.begin(), change.partitions.end());
    to_apply_.push_back(std::move(changed));
  }
  for (const RemoteLogPtr& log : delta.remote_logs()) {
    if (table_.find({log->topic, log->index}) != nullptr)
      to_apply_.push_back({.topic = log->topic, .listed = {log->index}, .count = 1});
  }
  continue_applying();
}

void ImageApplier::reapply_all() {
  image_->for_each_topic([this](const TopicImage& topic) {
    to_apply_.push_back({.topic = topic.id, .count = topic.partitions.size()});
    return true;
  });
}

void ImageApplier::tick() {
  if (context_.now >= retries_.due) {
    const Retries retries = std::exchange(retries_, {});
    for (const LogNumber number : retries.loads) {
      if (Replica* replica = table_.find(number)) replica->log().loader.load();
    }
    to_create_.insert(to_create_.end(), retries.partitions.begin(), retries.partitions.end());
  }
  continue_applying();
}

void ImageApplier::retry_apply(const TopicIdPartition& partition) {
  retries_.partitions.push_back(partition);
  retries_.due = std::min(retries_.due, context_.now + kApplyRetryDelay);
}

void ImageApplier::retry_load(LogNumber log) {
  retries_.loads.push_back(log);
  retries_.due = std::min(retries_.due, context_.now + kApplyRetryDelay);
}

// Each partition is compared with the newest image. It may skip some, as it does when several changes are read at once.
void ImageApplier::continue_applying() {
  TurnBudget& file_budget = logs_.budget();
  while (!to_remove_.empty() && file_budget.has_left()) {
    PendingPartitions& pending = to_remove_.front();
    file_budget.spend(1);
    if (pending.next < pending.count) remove(pending.topic, {pending.name, pending.take()});
    if (pending.next < pending.count) continue;
    removing_.erase(pending.topic);
    to_remove_.pop_front();
  }
  logs_.continue_reconciling();
  while (!to_apply_.empty() && budget_.has_left()) {
    PendingPartitions& pending = to_apply_.front();
    if (pending.next < pending.count) apply_partition({pending.topic, pending.take()}, Creation::in_order);
    if (pending.next == pending.count) to_apply_.pop_front();
  }
  while (!to_create_.empty() && file_budget.has_left()) {
    const TopicIdPartition partition = to_create_.front();
    to_create_.pop_front();
    file_budget.spend(1);
    apply_partition(partition, Creation::now);
  }
  if (!to_apply_.empty()) return;
  for (auto& [directory, lost] : missing_directories_) {
    if (std::exchange(lost.is_logged, true)) continue;
    sink_.warn("a data directory is missing. Its partitions are replicated again from other nodes that have them",
               {{"directory", directory.text()}, {"partitions", lost.partition_count}, {"first", lost.first}});
  }
}

void ImageApplier::finish_removals() {
  for (PendingPartitions& pending : to_remove_) {
    while (pending.next < pending.count) remove(pending.topic, {pending.name, pending.take()});
  }
}

// --- One partition

// A replica that the image no longer has is not destroyed here, because the caller may hold it.
Replica* ImageApplier::find_current(const TopicIdPartition& partition) {
  Replica* replica = table_.find(partition);
  if (replica == nullptr || (to_apply_.empty() && to_remove_.empty())) return replica;
  const TopicImage* topic = image_->find_topic(partition.topic);
  const PartitionImage* image = topic == nullptr ? nullptr : topic->find(partition.index);
  if (image == nullptr || !image->has_replica(context_.self) || logs_.is_misplaced(*image, replica->log()))
    return nullptr;
  const bool is_current = image->partition_epoch == replica->partition_epoch() &&
                          image->leader_epoch == replica->leader_epoch() &&
                          settings_of(*topic)->log.get() == &replica->log().settings() &&
                          image_->remote_log(partition.topic, partition.index) == replica->remote();
  if (!is_current) apply_to(*replica, *topic, *image);
  return replica;
}

Replica* ImageApplier::get_or_create(const TopicIdPartition& partition, JobPriority load_priority) {
  if (Replica* known = find_current(partition)) return known;
  const TopicImage* topic = image_->find_topic(partition.topic);
  const PartitionImage* image = topic == nullptr ? nullptr : topic->find(partition.index);
  if (image == nullptr || !image->has_replica(context_.self) || context_.is_stopping) return nullptr;
  const TopicPartition name{topic->name, partition.index};
  logs_.reconcile(name);
  Log* log = logs_.find(topic->id, name);
  if (log == nullptr) log = create_log(*topic, partition.index);
  if (log == nullptr || logs_.is_misplaced(*image, *log)) return nullptr;
  Replica& replica = table_.add(*log, topic->id);
  apply_to(replica, *topic, *image);
  log->loader.load(load_priority);
  repair_.on_log_notice(replica);
  return &replica;
}

Replica* ImageApplier::get_or_create(const Log& log) {
  if (image_->find_topic(log.topic_id()) == nullptr) return nullptr;
  return get_or_create({log.topic_id(), log.partition().partition}, JobPriority::background);
}

void ImageApplier::apply_partition(const TopicIdPartition& partition, Creation creation) {
  budget_.spend(1);
  const TopicImage* topic = image_->find_topic(partition.topic);
  if (topic == nullptr || topic->find(partition.index) == nullptr) return;  // it is in to_remove_
  const PartitionImage& image = *topic->find(partition.index);
  // This file work cannot wait for the file budget, so it is charged to both.
  const auto charge_file_work = [this](const auto& work) {
    const int64_t before = logs_.budget().spent();
    work();
    budget_.spend(logs_.budget().spent() - before);
  };
  if (!image.has_replica(context_.self))
    return charge_file_work([&] { remove(topic->id, {topic->name, partition.index}); });
  budget_.spend(kApplyWork);
  if (needs_unclean_recovery(image)) {
    leaderless_.insert(partition);
  } else {
    leaderless_.erase(partition);
  }
  if (Log* old = image.adding().empty() ? nullptr : logs_.find(*topic, partition.index)) {
    if (logs_.is_misplaced(image, *old)) logs_.mark_stray(*old, "added again, in another data directory");
  }
  if (Replica* known = table_.find(partition)) {
    report_if_moved(partition, image, known->log());
    return apply_to(*known, *topic, image);
  }

  const TopicPartition name{topic->name, partition.index};
  charge_file_work([&] { logs_.reconcile(name); });
  if (Log* log = logs_.find(topic->id, name)) {
    log->set_settings(settings_of(*topic)->log);
    report_if_moved(partition, image, *log);
    // Only a replica reports the loss, and no request may come to create one.
    if (log->state() == LogState::dormant && logs_.has_lost_files(*log)) return start_replication(partition);
  } else if (logs_.choose_directory(image) == nullptr) {
    // Only the next image of the partition can change that, so there is no retry.
    MissingDirectory& lost = missing_directories_[*image.directory_of(context_.self)];
    if (lost.partition_count++ == 0) lost.first = name.text();
    return;
  } else if (creation == Creation::in_order && (!logs_.budget().has_left() || !to_create_.empty())) {
    return to_create_.push_back(partition);  // get_or_create() does not wait for this queue
  } else if (image.replicas().size() == 1) {
    create_log(*topic, partition.index);
  }
  if (image.replicas().size() > 1 || settings_of(*topic)->log->tiering.has_value()) start_replication(partition);
}

// A sound controller never lowers a leader epoch, but a PartitionRecord can state any.
void ImageApplier::apply_to(Replica& replica, const TopicImage& topic, const PartitionImage& image) {
  if (image.leader_epoch >= replica.leader_epoch()) {
    const bool was_in_isr = replica.is_in_isr();
    replica.apply_image(image, *settings_of(topic), image_->remote_log(topic.id, replica.partition().partition));
    return repair_.on_image_applied(replica, image, was_in_isr);
  }
  sink_.error("ignored a partition change with an older leader epoch", {{"partition", replica.partition().text()},
                                                                        {"leader_epoch", image.leader_epoch.value()},
                                                                        {"current", replica.leader_epoch().value()}});
}

void ImageApplier::start_replication(const TopicIdPartition& partition) {
  if (get_or_create(partition, JobPriority::background) == nullptr && !context_.is_stopping) retry_apply(partition);
}

// The controller has to know which replicas the loss of a disk takes with it.
void ImageApplier::report_if_moved(const TopicIdPartition& partition, const PartitionImage& image, const Log& log) {
  const OpenDirectory& found = logs_.directories()[directory_of(log.number())];
  if (!image.has_assigned_directory(context_.self) || image.directory_of(context_.self) == found.id ||
      found.logs->has_failed())
    return;
  context_.alter_isr_requests.push_back(
      {.topic = partition.topic, .index = partition.index, .members = {}, .directory = found.id});
}

Log* ImageApplier::create_log(const TopicImage& topic, PartitionIndex index) {
  const TopicPartition partition{topic.name, index};
  LogDirectory* directory = logs_.choose_directory(*topic.find(index));
  if (directory == nullptr || directory->stopping()) return nullptr;
  // The disk that a folder was moved to may fail before the controller has heard of the move. An empty log must not
  // take its place while the replica can be elected.
  const PartitionImage& image = *topic.find(index);
  const bool may_be_elected =
      std::ranges::contains(image.isr(), context_.self) || std::ranges::contains(image.elr(), context_.self);
  if (may_be_elected && std::ranges::any_of(logs_.directories(), [&](const OpenDirectory& each) {
        const Log* lost = each.logs->has_failed() ? each.logs->find(partition) : nullptr;
        return lost != nullptr && lost->topic_id() == topic.id;
      })) {
    if (image.leader != kNoBroker && image.leader != context_.self) {
      context_.alter_isr_requests.push_back({.topic = topic.id,
                                             .index = index,
                                             .leader_epoch = image.leader_epoch,
                                             .members = {},
                                             .failure = ReplicaFailure::damaged});
    }
    return nullptr;
  }
  logs_.budget().spend(PartitionLogs::kLogFilesWork);
  if (const Log* other = directory->find(partition); other != nullptr && removing_.contains(other->topic_id()))
    remove(TopicId(other->topic_id()), partition);
  // A log of that name may be left from an earlier topic, if it could be neither deleted nor set aside.
  if (Log* other = directory->find(partition)) {
    logs_.mark_stray(*other, "another topic of that name");
    if (directory->find(partition) != nullptr) return nullptr;
  }
  const auto made = directory->create(partition, topic.id, settings_of(topic)->log);
  if (made.ok()) return *made;
  if (made.error() == LogError::not_ready) return nullptr;  // an earlier log of that name is still being removed
  sink_.warn("could not create a partition", {{"partition", partition.text()}, {"error", text(made.error().code())}});
  return nullptr;
}

void ImageApplier::remove(const TopicId& topic, const TopicPartition& partition) {
  leaderless_.erase({topic, partition.partition});
  repair_.on_removed(topic, partition);
  logs_.remove(topic, partition);
}

// --- Settings

void ImageApplier::apply_settings(const MetadataDelta& delta) {
  const bool is_first = !has_image();
  if (is_first || std::ranges::count(delta.configs(), ConfigResource::Type::broker, &ConfigResource::type) > 0) {
    default_settings_ = topic_settings(topic_values(nullptr, node_, node_.profile(), sink_), node_);
    settings_.clear();
    if (!is_first) reapply_all();
    return;
  }
  for (const ConfigResource& resource : delta.configs()) {
    const TopicImage* topic =
        resource.type == ConfigResource::Type::topic ? image_->find_topic(resource.name) : nullptr;
    if (topic == nullptr) continue;
    settings_.erase(topic->id);
    to_apply_.push_back({.topic = topic->id, .count = topic->partitions.size()});
  }
}

TopicSettingsPtr ImageApplier::settings_of(const TopicImage& topic) {
  const ConfigMap* configs = image_->configs(ConfigResource::Type::topic, topic.name);
  if (configs == nullptr || configs->empty()) return default_settings_;
  TopicSettingsPtr& settings = settings_[topic.id];
  if (settings == nullptr) settings = topic_settings(topic_values(configs, node_, node_.profile(), sink_), node_);
  return settings;
}

}  // namespace ottla
