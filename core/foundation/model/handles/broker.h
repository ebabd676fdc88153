// Handles for the settings of a broker's requests, producers and registration.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr BooleanSetting kAutoCreateTopicsEnable{SettingScope::node, "auto.create.topics.enable"};
inline constexpr IntegerSetting kBrokerHeartbeatIntervalMs{SettingScope::node, "broker.heartbeat.interval.ms"};
inline constexpr TextSetting kBrokerRack{SettingScope::node, "broker.rack"};
inline constexpr IntegerSetting kConnectionsMaxIdleMs{SettingScope::node, "connections.max.idle.ms"};
inline constexpr BooleanSetting kControlledShutdownEnable{SettingScope::node, "controlled.shutdown.enable"};
inline constexpr IntegerSetting kFetchMaxBytes{SettingScope::node, "fetch.max.bytes"};
inline constexpr IntegerSetting kInitialBrokerRegistrationTimeoutMs{SettingScope::node,
                                                                    "initial.broker.registration.timeout.ms"};
inline constexpr IntegerSetting kMaxIncrementalFetchSessionCacheSlots{SettingScope::node,
                                                                      "max.incremental.fetch.session.cache.slots"};
inline constexpr IntegerSetting kMaxRequestPartitionSizeLimit{SettingScope::node, "max.request.partition.size.limit"};
inline constexpr IntegerSetting kProducerRetryWindowMs{SettingScope::node, "ottla.producer.retry.window.ms"};
inline constexpr TextSetting kReplicaSelectorClass{SettingScope::node, "replica.selector.class"};
inline constexpr IntegerSetting kSocketRequestMaxBytes{SettingScope::node, "socket.request.max.bytes"};

}  // namespace ottla::settings
