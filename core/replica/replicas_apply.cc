// How the partitions on this broker follow the metadata image.
#include <algorithm>
#include <map>
#include <utility>

#include "core/io/whole_file.h"
#include "core/model/limits.h"
#include "core/model/topic_name.h"
#include "core/replica/replica_manager.h"

namespace ottla {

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
  struct Missing {
    size_t count = 0;
    std::string first;
  };
  std::map<Uuid, Missing> missing;  // partitions by their directory
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) continue;
    for (const PartitionIndex index : change.partitions) {
      if (apply_partition(*change.after, index)) continue;
      Missing& lost = missing[*change.after->find(index)->directory_of(options_.self)];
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
  adopt_logs();
  maintenance_.begin(now_);
  next_idle_scan_ = now_;
}

// Compares the logs that lie in the directories with the first image.
void ReplicaManager::adopt_logs() {
  for (size_t directory = 0; directory < directories_.size(); ++directory) {
    for (const TopicPartition& partition : directories_[directory].logs->partitions()) {
      if (partition.topic == kMetadataTopic) continue;
      adopt(directory, *directories_[directory].logs->find(partition));
    }
  }
}

void ReplicaManager::adopt(size_t directory, Log& log) {
  // set_aside() destroys the log.
  const TopicPartition partition = log.partition();  // NOLINT(performance-unnecessary-copy-initialization)
  const TopicImage* topic = image_->find_topic(partition.topic);
  const PartitionImage* image = topic == nullptr ? nullptr : topic->find(partition.partition);
  if (image == nullptr) return set_aside(directory, log, "no such partition");
  if (!image->has_replica(options_.self)) return set_aside(directory, log, "not on this broker");
  if (belongs_to_other_topic(directory, log, topic->id)) return set_aside(directory, log, "another topic of that name");
  log.expect_topic(topic->id);
  if (place_of(*topic, partition.partition).log != &log) return set_aside(directory, log, "in two data directories");
  log.set_settings(settings_of(*topic)->log);
}

// The directory's checkpoint has the topic id of each log, but it may be out of date: if a topic was deleted and
// created anew since, the checkpoint has the old id. The partition's own file then has the new one. Without such a file
// the checkpoint is right, and if neither knows the log, its name is trusted.
bool ReplicaManager::belongs_to_other_topic(size_t directory, Log& log, const TopicId& topic) {
  if (log.topic_id() == topic) return false;
  const bool known = !log.topic_id().is_zero();
  const std::string path = log.folder() + "/" + std::string(kPartitionMetadataFile);
  const auto bytes = read_whole_file(directories_[directory].logs->disk, path, limits::kPartitionMetadataSizeMax);
  if (!bytes.ok()) return known;
  const auto id = decode_partition_metadata(*bytes);
  return id.ok() ? *id != topic : known;
}

// Kafka calls such a partition stray. Its topic may have been deleted while this broker was down; but a wrong or a lost
// metadata log looks the same, so nothing is deleted.
void ReplicaManager::set_aside(size_t directory, Log& log, std::string_view why) {
  // set_aside() destroys the log.
  const TopicPartition partition = log.partition();  // NOLINT(performance-unnecessary-copy-initialization)
  const auto aside = directories_[directory].logs->set_aside(partition);
  if (aside.ok()) {
    sink_.warn("set a stray partition aside", {{"partition", partition.text()}, {"why", why}, {"folder", *aside}});
  } else {
    sink_.error("left a stray partition in place",
                {{"partition", partition.text()}, {"why", why}, {"error", text(aside.error().code())}});
  }
}

bool ReplicaManager::apply_partition(const TopicImage& topic, PartitionIndex index) {
  const PartitionImage& image = *topic.find(index);
  if (!image.has_replica(options_.self)) {
    remove(topic, index);
    return true;
  }
  needs_unclean_recovery(image) ? void(leaderless_.emplace(topic.id, index))
                                : void(leaderless_.erase({topic.id, index}));
  if (Replica** known = by_partition_.find({topic.id, index})) {
    (*known)->apply_image(image, *settings_of(topic));
    return true;
  }
  if (place_of(topic, index).log == nullptr) {
    // Only the next image of the partition can change that, so there is no retry.
    if (!choose_directory(image).has_value()) return false;
    if (created_in_turn_ == kCreatedInTurnMax) {
      to_create_.emplace_back(topic.id, index);
      return true;
    }
    ++created_in_turn_;
    if (image.replicas().size() == 1) (void)create_log(topic, index);
  }
  if (image.replicas().size() > 1) start_replication(topic, index);
  return true;
}

// Thousands of new partitions are made a few in each turn, and the next ones when those are synced: the loop has other
// work, and each new partition keeps a file open until then. A partition that is looked up earlier is made at once
// (obtain()).
void ReplicaManager::create_pending_logs() {
  created_in_turn_ = 0;
  const bool busy = std::any_of(directories_.begin(), directories_.end(),
                                [](const Directory& directory) { return directory.logs->syncing(); });
  while (!busy && !to_create_.empty() && created_in_turn_ < kCreatedInTurnMax) {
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
  const Place place = place_of(topic, index);
  if (place.log == nullptr || place.log->topic_id() != topic.id) return;
  forget(place.log->number());
  if (const auto removed = directories_[place.directory].logs->remove(partition); !removed.ok()) {
    sink_.error("could not delete a partition",
                {{"partition", partition.text()}, {"error", text(removed.error().code())}});
  }
}

// If the image names no directory, the one with the fewest partitions takes the log. If the directory is not here, it
// is not mounted or its disk is lost, and an empty log elsewhere would pass for the whole partition.
std::optional<size_t> ReplicaManager::choose_directory(const PartitionImage& image) const {
  if (image.names_directory(options_.self)) {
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

ReplicaManager::Place ReplicaManager::create_log(const TopicImage& topic, PartitionIndex index) {
  const TopicPartition partition{topic.name, index};
  const std::optional<size_t> directory = choose_directory(*topic.find(index));
  if (!directory.has_value()) return {};
  const size_t chosen = *directory;
  if (directories_[chosen].logs->stopping()) return {};
  // A log of that name may be left from an earlier topic, if it could be neither deleted nor set aside.
  if (Log* other = directories_[chosen].logs->find(partition); other != nullptr) {
    set_aside(chosen, *other, "another topic of that name");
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
    } else if (Log* log = place_of(topic, partition).log) {
      log->set_settings(settings->log);
    }
  }
}

}  // namespace ottla
