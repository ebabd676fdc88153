// The node's settings that group coordinators use. The defaults are those of the settings (core/foundation/model/settings). A
// change applies from the next time a value is read.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

struct GroupSettings {
  GroupSettings();  // a node that sets nothing
  explicit GroupSettings(const SettingValues& node);

  size_t offset_metadata_size_max;
  Duration offset_retention;
  Duration offset_check_interval;

  // The classic protocol
  Duration session_timeout_min;
  Duration session_timeout_max;
  Duration initial_delay;
  size_t size_max;

  // group.coordinator.rebalance.protocols
  bool lists_consumer_protocol;
  bool lists_streams_protocol;

  size_t share_size_max;
  size_t streams_size_max;

  // The consumer protocol
  Duration consumer_session_timeout;
  Duration consumer_heartbeat_interval;
  bool is_consumer_heartbeat_interval_set;
  size_t consumer_size_max;
  std::vector<std::string> consumer_assignors;  // the first is the default

  // group.consumer.migration.policy: whether a group with members may change to the consumer protocol, and back.
  bool upgrade_enabled;
  bool downgrade_enabled;
};

}  // namespace ottla
