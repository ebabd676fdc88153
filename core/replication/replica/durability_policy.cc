#include "core/replication/replica/durability_policy.h"

#include <algorithm>

#include "core/foundation/model/handles/topics.h"
#include "core/replication/replica/replication_rules.h"
#include "core/storage/log/log_settings.h"

namespace ottla {

namespace {

constexpr std::string_view kClusterWideSettings[] = {"log.flush.interval.messages", "min.insync.replicas",
                                                     "ottla.default.durability", "unclean.leader.election.enable"};
// The settings of topics that fall back to them.
constexpr std::string_view kTopicOverrides[] = {settings::kFlushMessages.name, settings::kMinInsyncReplicas.name,
                                                settings::kDurability.name,
                                                settings::kUncleanLeaderElectionEnable.name};

}  // namespace

std::span<const std::string_view> cluster_wide_settings() { return kClusterWideSettings; }

bool is_cluster_wide_setting(std::string_view node_setting) {
  return std::ranges::find(kClusterWideSettings, node_setting) != std::end(kClusterWideSettings);
}

bool leaves_min_isr_unset(const MetadataImage& image) {
  const ConfigMap* configs = image.configs(ConfigResource::Type::broker, {});
  return configs != nullptr && std::ranges::all_of(kClusterWideSettings, [&](std::string_view name) {
           return configs->contains(name) != (name == settings::kMinInsyncReplicas.name);
         });
}

// The default of an embedded cluster is Kafka's 1.
int32_t min_isr_of(const SettingValues& values) {
  const std::string_view name = settings::kMinInsyncReplicas.name;
  const int64_t value = values.get(settings::IntegerSetting{values.scope(), name});
  return value > 1 && values.source(name) == ConfigSource::default_config ? kUnsetMinIsr : static_cast<int32_t>(value);
}

SettingDescription describe_topic_setting(const SettingValues& values, const Setting& setting,
                                          const TopicImage& topic) {
  SettingDescription description = values.describe(setting);
  if (setting.name == settings::kMinInsyncReplicas.name && min_isr_of(values) == kUnsetMinIsr &&
      !topic.partitions.empty()) {
    const PartitionImage& first = topic.partitions.front();
    description.value = std::to_string(effective_min_isr(kUnsetMinIsr, first.replicas().size(), first.adding().size()));
  }
  // A tiered topic is never compacted, even if the cluster's default says so.
  if (setting.name == settings::kCleanupPolicy.name && description.value.value_or("").contains("compact") &&
      !read_cleanup_policy(values).compacts) {
    description.value = "delete";
    description.source = ConfigSource::default_config;
  }
  return description;
}

DurabilityPolicies::DurabilityPolicies(const MetadataImage& image, const SettingValues& node)
    : cluster_wide_(SettingScope::node, node.profile()) {
  const ConfigMap* cluster_defaults = image.configs(ConfigResource::Type::broker, {});
  for (const std::string_view name : kClusterWideSettings) {
    if (name == settings::kMinInsyncReplicas.name && leaves_min_isr_unset(image)) continue;
    const bool is_set = node.source(name) != ConfigSource::default_config;
    const auto own = is_set ? node.describe(*find_setting(SettingScope::node, name)).value : std::nullopt;
    if (own) (void)cluster_wide_.set(name, *own, ConfigSource::static_broker);
    if (cluster_defaults == nullptr) continue;
    // A value that only another implementation takes is left out, as by every broker (core/broker/runtime/dynamic_settings.h).
    if (const auto at = cluster_defaults->find(name); at != cluster_defaults->end()) {
      (void)cluster_wide_.set(name, at->second, ConfigSource::dynamic_default_broker);
    }
  }
  default_ = read(nullptr);
}

void DurabilityPolicies::set(std::string_view node_setting, std::string_view value) {
  (void)cluster_wide_.set(node_setting, value, ConfigSource::dynamic_default_broker);
  default_ = read(nullptr);
}

void DurabilityPolicies::unset(std::string_view node_setting) {
  cluster_wide_.unset(node_setting, ConfigSource::dynamic_default_broker);
  default_ = read(nullptr);
}

DurabilityPolicy DurabilityPolicies::of(const ConfigMap* configs) const {
  const auto is_set = [&](std::string_view name) { return configs->contains(name); };
  return configs != nullptr && std::ranges::any_of(kTopicOverrides, is_set) ? read(configs) : default_;
}

DurabilityPolicy DurabilityPolicies::read(const ConfigMap* configs) const {
  SettingValues topic(SettingScope::topic, cluster_wide_.profile(), &cluster_wide_);
  if (configs != nullptr) {
    for (const std::string_view name : kTopicOverrides) {
      const auto own = configs->find(name);
      if (own != configs->end()) (void)topic.set(name, own->second, ConfigSource::dynamic_topic);
    }
  }
  return {.min_isr = min_isr_of(topic),
          .persisted = LogSettings(topic, cluster_wide_).persisted,
          .unclean_election = topic.get(settings::kUncleanLeaderElectionEnable)};
}

}  // namespace ottla
