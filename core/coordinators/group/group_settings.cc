#include "core/coordinators/group/group_settings.h"

#include <algorithm>

#include "core/foundation/base/ascii.h"
#include "core/foundation/model/handles/groups.h"
#include "core/foundation/model/limits/groups.h"

namespace ottla {
namespace {

Duration duration_of(const SettingValues& node, const settings::IntegerSetting& setting) {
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

bool lists_protocol(const SettingValues& node, std::string_view name) {
  return std::ranges::count(words(node.get(settings::kGroupCoordinatorRebalanceProtocols)), name) > 0;
}

bool migration_allows(const SettingValues& node, std::string_view change) {
  const std::string policy = lower_case(node.get(settings::kGroupConsumerMigrationPolicy));
  return policy == "bidirectional" || policy == change;
}

}  // namespace

GroupSettings::GroupSettings() : GroupSettings(SettingValues(SettingScope::node, SettingProfile::node)) {}

GroupSettings::GroupSettings(const SettingValues& node)
    : offset_metadata_size_max(
          std::min(count(node, settings::kOffsetMetadataMaxBytes), size_t{limits::kGroupStringSizeMax})),
      offset_retention(Duration::from_s(60) * node.get(settings::kOffsetsRetentionMinutes)),
      offset_check_interval(duration_of(node, settings::kOffsetsRetentionCheckIntervalMs)),
      session_timeout_min(duration_of(node, settings::kGroupMinSessionTimeoutMs)),
      session_timeout_max(duration_of(node, settings::kGroupMaxSessionTimeoutMs)),
      initial_delay(duration_of(node, settings::kGroupInitialRebalanceDelayMs)),
      size_max(count(node, settings::kGroupMaxSize)),
      lists_consumer_protocol(lists_protocol(node, "consumer")),
      lists_streams_protocol(lists_protocol(node, "streams")),
      share_size_max(count(node, settings::kGroupShareMaxSize)),
      streams_size_max(count(node, settings::kGroupStreamsMaxSize)),
      consumer_session_timeout(duration_of(node, settings::kGroupConsumerSessionTimeoutMs)),
      consumer_heartbeat_interval(duration_of(node, settings::kGroupConsumerHeartbeatIntervalMs)),
      is_consumer_heartbeat_interval_set(node.source(settings::kGroupConsumerHeartbeatIntervalMs.name) !=
                                         ConfigSource::default_config),
      consumer_size_max(count(node, settings::kGroupConsumerMaxSize)),
      consumer_assignors(words(node.get(settings::kGroupConsumerAssignors))),
      upgrade_enabled(migration_allows(node, "upgrade")),
      downgrade_enabled(migration_allows(node, "downgrade")) {}

}  // namespace ottla
