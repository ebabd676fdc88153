// Handles for the settings of a node's identity, listeners, sockets, log lines and metrics.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr ListSetting kAdvertisedListeners{SettingScope::node, "advertised.listeners"};
inline constexpr IntegerSetting kBrokerId{SettingScope::node, "broker.id"};
inline constexpr ListSetting kControllerListenerNames{SettingScope::node, "controller.listener.names"};
inline constexpr ListSetting kControllerQuorumBootstrapServers{SettingScope::node,
                                                               "controller.quorum.bootstrap.servers"};
inline constexpr ListSetting kControllerQuorumVoters{SettingScope::node, "controller.quorum.voters"};
inline constexpr TextSetting kInterBrokerListenerName{SettingScope::node, "inter.broker.listener.name"};
inline constexpr ListSetting kJoin{SettingScope::node, "ottla.join"};
inline constexpr ListSetting kListenerSecurityProtocolMap{SettingScope::node, "listener.security.protocol.map"};
inline constexpr ListSetting kListeners{SettingScope::node, "listeners"};
inline constexpr ListSetting kLogDirs{SettingScope::node, "log.dirs"};
inline constexpr IntegerSetting kMaxConnections{SettingScope::node, "max.connections"};
inline constexpr IntegerSetting kNodeId{SettingScope::node, "node.id"};
inline constexpr ListSetting kProcessRoles{SettingScope::node, "process.roles"};
inline constexpr TextSetting kLogFormat{SettingScope::node, "ottla.log.format"};
inline constexpr TextSetting kLogLevel{SettingScope::node, "ottla.log.level"};
inline constexpr TextSetting kMachine{SettingScope::node, "ottla.machine"};
inline constexpr ListSetting kHttpHostNames{SettingScope::node, "ottla.http.host.names"};
inline constexpr TextSetting kSchemaRegistryListener{SettingScope::node, "ottla.schema.registry.listener"};
inline constexpr TextSetting kConsoleListener{SettingScope::node, "ottla.console.listener"};
inline constexpr BooleanSetting kConsoleReadOnly{SettingScope::node, "ottla.console.read.only"};
inline constexpr TextSetting kClusterId{SettingScope::node, "ottla.cluster.id"};
inline constexpr IntegerSetting kMemoryBudgetBytes{SettingScope::node, "ottla.memory.budget.bytes"};
inline constexpr IntegerSetting kMetricsLagIntervalMs{SettingScope::node, "ottla.metrics.lag.interval.ms"};
inline constexpr TextSetting kMetricsListener{SettingScope::node, "ottla.metrics.listener"};
inline constexpr IntegerSetting kMetricsPartitionsMax{SettingScope::node, "ottla.metrics.partitions.max"};
inline constexpr IntegerSetting kMaxConnectionCreationRate{SettingScope::node, "max.connection.creation.rate"};
inline constexpr IntegerSetting kNumNetworkThreads{SettingScope::node, "num.network.threads"};
inline constexpr BooleanSetting kNetworkThreadsEager{SettingScope::node, "ottla.network.threads.eager"};
inline constexpr IntegerSetting kMaxConnectionsPerIp{SettingScope::node, "max.connections.per.ip"};
inline constexpr TextSetting kMaxConnectionsPerIpOverrides{SettingScope::node, "max.connections.per.ip.overrides"};
inline constexpr IntegerSetting kSocketListenBacklogSize{SettingScope::node, "socket.listen.backlog.size"};
inline constexpr IntegerSetting kSocketReceiveBufferBytes{SettingScope::node, "socket.receive.buffer.bytes"};
inline constexpr IntegerSetting kSocketSendBufferBytes{SettingScope::node, "socket.send.buffer.bytes"};

}  // namespace ottla::settings
