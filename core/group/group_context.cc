#include "core/group/group_context.h"

#include "core/model/limits.h"
#include "core/model/settings_handles.h"

namespace ottla {

void GroupContext::apply(const MetadataDelta& delta) {
  image = delta.after();
  for (const TopicChange& change : delta.topics()) {
    if (change.before == nullptr) created_topics.emplace_back(image->end(), change.after->name);
    if (created_topics.size() > limits::kCreatedTopicsListedMax) {
      created_after = created_topics.front().first;
      created_topics.pop_front();
    }
    if (change.before == nullptr || change.after == nullptr ||
        change.before->partitions.size() != change.after->partitions.size()) {
      topics_changed = image->end();
    }
  }
}

SettingValues group_setting_values(const MetadataImage& image, const SettingValues& node, std::string_view group) {
  SettingValues values(SettingScope::group, node.profile(), &node);
  const ConfigMap* configs = image.configs(ConfigResource::Type::group, group);
  if (configs == nullptr) return values;
  for (const auto& [name, value] : *configs) {
    // A value that was allowed once can be beyond the node's limits today. The node's value applies then.
    [[maybe_unused]] const bool is_allowed = values.set(name, value, ConfigSource::dynamic_group).ok();
  }
  return values;
}

SettingValues GroupContext::settings_of(std::string_view group) const {
  if (node == nullptr) return {SettingScope::group, SettingProfile::node};
  return group_setting_values(*image, *node, group);
}

ConsumerTimeouts GroupContext::consumer_timeouts(std::string_view group) const {
  const ConfigMap* configs = node == nullptr ? nullptr : image->configs(ConfigResource::Type::group, group);
  if (configs == nullptr) return {settings.consumer_session_timeout, settings.consumer_heartbeat_interval};
  const SettingValues values = settings_of(group);
  return {Duration::from_ms(values.get(settings::kConsumerSessionTimeoutMs)),
          Duration::from_ms(values.get(settings::kConsumerHeartbeatIntervalMs))};
}

}  // namespace ottla
