// Handles for the settings of groups and their offsets.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr IntegerSetting kConsumerHeartbeatIntervalMs{SettingScope::group, "consumer.heartbeat.interval.ms"};
inline constexpr IntegerSetting kConsumerSessionTimeoutMs{SettingScope::group, "consumer.session.timeout.ms"};
inline constexpr ListSetting kGroupConsumerAssignors{SettingScope::node, "group.consumer.assignors"};
inline constexpr IntegerSetting kGroupConsumerHeartbeatIntervalMs{SettingScope::node,
                                                                  "group.consumer.heartbeat.interval.ms"};
inline constexpr IntegerSetting kGroupConsumerMaxSize{SettingScope::node, "group.consumer.max.size"};
inline constexpr TextSetting kGroupConsumerMigrationPolicy{SettingScope::node, "group.consumer.migration.policy"};
inline constexpr ListSetting kGroupCoordinatorRebalanceProtocols{SettingScope::node,
                                                                 "group.coordinator.rebalance.protocols"};
inline constexpr IntegerSetting kGroupConsumerSessionTimeoutMs{SettingScope::node, "group.consumer.session.timeout.ms"};
inline constexpr IntegerSetting kGroupInitialRebalanceDelayMs{SettingScope::node, "group.initial.rebalance.delay.ms"};
inline constexpr IntegerSetting kGroupMaxSessionTimeoutMs{SettingScope::node, "group.max.session.timeout.ms"};
inline constexpr IntegerSetting kGroupMaxSize{SettingScope::node, "group.max.size"};
inline constexpr IntegerSetting kGroupMinSessionTimeoutMs{SettingScope::node, "group.min.session.timeout.ms"};
inline constexpr IntegerSetting kGroupStreamsMaxSize{SettingScope::node, "group.streams.max.size"};
inline constexpr IntegerSetting kStreamsHeartbeatIntervalMs{SettingScope::group, "streams.heartbeat.interval.ms"};
inline constexpr IntegerSetting kStreamsInitialRebalanceDelayMs{SettingScope::group,
                                                                "streams.initial.rebalance.delay.ms"};
inline constexpr IntegerSetting kStreamsNumStandbyReplicas{SettingScope::group, "streams.num.standby.replicas"};
inline constexpr IntegerSetting kStreamsSessionTimeoutMs{SettingScope::group, "streams.session.timeout.ms"};
inline constexpr IntegerSetting kGroupShareMaxSize{SettingScope::node, "group.share.max.size"};
inline constexpr IntegerSetting kShareHeartbeatIntervalMs{SettingScope::group, "share.heartbeat.interval.ms"};
inline constexpr IntegerSetting kShareSessionTimeoutMs{SettingScope::group, "share.session.timeout.ms"};
inline constexpr IntegerSetting kOffsetMetadataMaxBytes{SettingScope::node, "offset.metadata.max.bytes"};
inline constexpr IntegerSetting kOffsetsCommitTimeoutMs{SettingScope::node, "offsets.commit.timeout.ms"};
inline constexpr IntegerSetting kOffsetsRetentionCheckIntervalMs{SettingScope::node,
                                                                 "offsets.retention.check.interval.ms"};
inline constexpr IntegerSetting kOffsetsRetentionMinutes{SettingScope::node, "offsets.retention.minutes"};
inline constexpr IntegerSetting kOffsetsTopicCompressionCodec{SettingScope::node, "offsets.topic.compression.codec"};
inline constexpr IntegerSetting kOffsetsTopicNumPartitions{SettingScope::node, "offsets.topic.num.partitions"};
inline constexpr IntegerSetting kOffsetsTopicReplicationFactor{SettingScope::node, "offsets.topic.replication.factor"};
inline constexpr IntegerSetting kOffsetsTopicSegmentBytes{SettingScope::node, "offsets.topic.segment.bytes"};

}  // namespace ottla::settings
