// The node's settings that group coordinators use. Their defaults are defined in core/foundation/model/settings. A
// changed value applies from the next time that a coordinator reads it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

struct GroupSettings {
  // The default constructor takes the default of every setting.
  GroupSettings();
  explicit GroupSettings(const SettingValues& node);

  size_t offset_metadata_size_max;
  Duration offset_retention;
  Duration offset_check_interval;

  // --- The classic protocol
  Duration session_timeout_min;
  Duration session_timeout_max;
  Duration initial_delay;
  size_t size_max;

  // These flags say which protocols group.coordinator.rebalance.protocols lists.
  bool lists_consumer_protocol;
  bool lists_streams_protocol;

  size_t share_size_max;
  size_t streams_size_max;

  // --- The consumer protocol
  Duration consumer_session_timeout;
  Duration consumer_heartbeat_interval;
  bool is_consumer_heartbeat_interval_set;
  size_t consumer_size_max;
  // The first assignor in the list is the default for consumer groups.
  std::vector<std::string> consumer_assignors;

  // group.consumer.migration.policy decides whether a group with members may change to the consumer protocol, and back.
  bool upgrade_enabled;
  bool downgrade_enabled;
};

}  // namespace ottla
