#include "core/group/group_settings.h"

#include <algorithm>

#include "core/model/limits.h"
#include "core/model/settings_handles.h"

namespace ottla {
namespace {

Duration span(const SettingValues& node, const settings::IntegerSetting& setting) {
  return Duration::from_ms(node.get(setting));
}

size_t count(const SettingValues& node, const settings::IntegerSetting& setting) {
  return static_cast<size_t>(node.get(setting));
}

std::vector<std::string> words(SettingList list) {
  std::vector<std::string> words;
  while (const auto word = list.next()) words.emplace_back(*word);
  return words;
}

bool allows(const SettingValues& node, std::string_view change) {
  std::string policy(node.get(settings::kGroupConsumerMigrationPolicy));
  for (char& c : policy) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return policy == "bidirectional" || policy == change;
}

}  // namespace

GroupSettings::GroupSettings() : GroupSettings(SettingValues(SettingScope::node, SettingProfile::node)) {}

GroupSettings::GroupSettings(const SettingValues& node)
    : offset_metadata_size_max(
          std::min(count(node, settings::kOffsetMetadataMaxBytes), size_t{limits::kGroupStringSizeMax})),
      offset_retention(Duration::from_s(60) * node.get(settings::kOffsetsRetentionMinutes)),
      offset_check_interval(span(node, settings::kOffsetsRetentionCheckIntervalMs)),
      session_timeout_min(span(node, settings::kGroupMinSessionTimeoutMs)),
      session_timeout_max(span(node, settings::kGroupMaxSessionTimeoutMs)),
      initial_delay(span(node, settings::kGroupInitialRebalanceDelayMs)),
      size_max(count(node, settings::kGroupMaxSize)),
      consumer_session_timeout(span(node, settings::kGroupConsumerSessionTimeoutMs)),
      consumer_heartbeat_interval(span(node, settings::kGroupConsumerHeartbeatIntervalMs)),
      consumer_size_max(count(node, settings::kGroupConsumerMaxSize)),
      consumer_assignors(words(node.get(settings::kGroupConsumerAssignors))),
      upgrade_enabled(allows(node, "upgrade")),
      downgrade_enabled(allows(node, "downgrade")) {}

}  // namespace ottla
