#include "core/replication/replica/topic_settings.h"

#include "core/replication/replica/durability_policy.h"

namespace ottla {

TopicSettingsPtr topic_settings(const SettingValues& topic, const SettingValues& node) {
  TopicSettings result;
  result.log = std::make_shared<const LogSettings>(topic, node);
  result.min_isr = min_isr_of(topic);
  return std::make_shared<const TopicSettings>(std::move(result));
}

SettingValues topic_values(const ConfigMap* configs, const SettingValues& node, SettingProfile profile, LogSink& sink) {
  SettingValues values(SettingScope::topic, profile, &node);
  if (configs == nullptr) return values;
  for (const auto& [name, value] : *configs) {
    const auto set = values.set(name, value, ConfigSource::dynamic_topic);
    if (!set.ok()) sink.warn("ignored a topic setting", {{"setting", name}, {"reason", set.error().text}});
  }
  return values;
}

}  // namespace ottla
