// Handles for the settings of the controller and the metadata log.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr BooleanSetting kAutoLeaderRebalanceEnable{SettingScope::node, "auto.leader.rebalance.enable"};
inline constexpr IntegerSetting kBrokerSessionTimeoutMs{SettingScope::node, "broker.session.timeout.ms"};
inline constexpr BooleanSetting kDeleteTopicEnable{SettingScope::node, "delete.topic.enable"};
inline constexpr IntegerSetting kDefaultReplicationFactor{SettingScope::node, "default.replication.factor"};
inline constexpr IntegerSetting kLeaderImbalanceCheckIntervalSeconds{SettingScope::node,
                                                                     "leader.imbalance.check.interval.seconds"};
inline constexpr BooleanSetting kBalanceAuto{SettingScope::node, "ottla.balance.auto"};
inline constexpr IntegerSetting kBalanceDeadNodeMs{SettingScope::node, "ottla.balance.dead.node.ms"};
inline constexpr IntegerSetting kBalanceDelayMs{SettingScope::node, "ottla.balance.delay.ms"};
inline constexpr IntegerSetting kFirstElectionWaitMs{SettingScope::node, "ottla.quorum.first.election.wait.ms"};
inline constexpr ListSetting kCordonedLogDirs{SettingScope::node, "cordoned.log.dirs"};
inline constexpr IntegerSetting kMetadataLogMaxRecordBytesBetweenSnapshots{
    SettingScope::node, "metadata.log.max.record.bytes.between.snapshots"};
inline constexpr IntegerSetting kMetadataLogMaxSnapshotIntervalMs{SettingScope::node,
                                                                  "metadata.log.max.snapshot.interval.ms"};
inline constexpr IntegerSetting kMetadataLogSegmentBytes{SettingScope::node, "metadata.log.segment.bytes"};
inline constexpr IntegerSetting kMetadataLogSegmentMs{SettingScope::node, "metadata.log.segment.ms"};
inline constexpr IntegerSetting kNumPartitions{SettingScope::node, "num.partitions"};
inline constexpr IntegerSetting kInitialVersion{SettingScope::node, "ottla.initial.version"};

}  // namespace ottla::settings
