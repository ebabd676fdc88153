#include "core/replica/durability_policy.h"

#include <algorithm>

#include "core/log/log_settings.h"
#include "core/model/settings_handles.h"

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

DurabilityPolicies::DurabilityPolicies(const MetadataImage& image, const SettingValues& node)
    : cluster_wide_(SettingScope::node, node.profile()) {
  const ConfigMap* cluster_defaults = image.configs(ConfigResource::Type::broker, {});
  for (const std::string_view name : kClusterWideSettings) {
    const auto own = node.describe(*find_setting(SettingScope::node, name)).value;
    if (own) (void)cluster_wide_.set(name, *own, ConfigSource::static_broker);
    if (cluster_defaults == nullptr) continue;
    // A value that only another implementation takes is left out, as by every broker (core/broker/dynamic_settings.h).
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
  return {.min_isr = topic.get(settings::kMinInsyncReplicas),
          .persisted = LogSettings(topic, cluster_wide_).persisted,
          .unclean_election = topic.get(settings::kUncleanLeaderElectionEnable)};
}

}  // namespace ottla
