#include "core/coordinators/group/group_context.h"

#include "core/foundation/model/handles/groups.h"
#include "core/foundation/model/limits/groups.h"
#include "core/metadata/features.h"

namespace ottla {

void GroupContext::apply(const MetadataDelta& delta) {
  image = delta.after();
  if (delta.acls_changed()) topics_changed = image->end();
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

bool GroupContext::serves(OptionalProtocol protocol) const {
  switch (protocol) {
    case OptionalProtocol::consumer: return settings.lists_consumer_protocol && image->feature(kGroupVersion) >= 1;
    case OptionalProtocol::share: return image->feature(kShareVersion) >= share_version::kShareGroups;
    case OptionalProtocol::streams: return settings.lists_streams_protocol && image->feature(kStreamsVersion) >= 1;
  }
  return false;
}

int64_t GroupContext::metadata_hash(const std::set<std::string_view>& topics) const {
  uint64_t hash = 0xcbf29ce484222325;
  const auto mix = [&](uint8_t byte) { hash = (hash ^ byte) * 0x100000001b3; };
  for (const std::string_view name : topics) {
    const TopicImage* topic = image->find_topic(name);
    if (topic == nullptr) continue;
    for (const uint8_t byte : topic->id.bytes) mix(byte);
    for (size_t count = topic->partitions.size(), i = 0; i < 4; ++i) mix(static_cast<uint8_t>(count >> (8 * i)));
  }
  return static_cast<int64_t>(hash);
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

GroupTimeouts GroupContext::consumer_timeouts(std::string_view group) const {
  const ConfigMap* configs = node == nullptr ? nullptr : image->configs(ConfigResource::Type::group, group);
  if (configs != nullptr)
    return GroupTimeouts::of(settings_of(group), settings::kConsumerSessionTimeoutMs,
                             settings::kConsumerHeartbeatIntervalMs);
  return {settings.consumer_session_timeout, settings.consumer_heartbeat_interval,
          settings.is_consumer_heartbeat_interval_set};
}

GroupTimeouts GroupTimeouts::of(const SettingValues& group, const SettingHandle<int64_t>& session_timeout,
                                const SettingHandle<int64_t>& heartbeat_interval) {
  return {Duration::from_ms(group.get(session_timeout)), Duration::from_ms(group.get(heartbeat_interval)),
          group.source(heartbeat_interval.name) != ConfigSource::default_config};
}

}  // namespace ottla
