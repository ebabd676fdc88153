// Handles for the settings of topics.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr TextSetting kDurability{SettingScope::topic, "ottla.durability"};
inline constexpr BooleanSetting kKeySchemaValidation{SettingScope::topic, "confluent.key.schema.validation"};
inline constexpr BooleanSetting kValueSchemaValidation{SettingScope::topic, "confluent.value.schema.validation"};
inline constexpr TextSetting kKeySubjectNameStrategy{SettingScope::topic, "confluent.key.subject.name.strategy"};
inline constexpr TextSetting kValueSubjectNameStrategy{SettingScope::topic, "confluent.value.subject.name.strategy"};
inline constexpr BooleanSetting kPayloadValidation{SettingScope::topic, "ottla.schema.validation.payload"};
inline constexpr TextSetting kMirrorSource{SettingScope::topic, "ottla.mirror.source"};
inline constexpr TextSetting kOriginId{SettingScope::topic, "ottla.origin.id"};
inline constexpr TextSetting kMirrorBootstrapServers{SettingScope::topic, "ottla.mirror.bootstrap.servers"};
inline constexpr ListSetting kCleanupPolicy{SettingScope::topic, "cleanup.policy"};
inline constexpr IntegerSetting kCompressionGzipLevel{SettingScope::topic, "compression.gzip.level"};
inline constexpr IntegerSetting kCompressionLz4Level{SettingScope::topic, "compression.lz4.level"};
inline constexpr TextSetting kCompressionType{SettingScope::topic, "compression.type"};
inline constexpr IntegerSetting kCompressionZstdLevel{SettingScope::topic, "compression.zstd.level"};
inline constexpr IntegerSetting kDeleteRetentionMs{SettingScope::topic, "delete.retention.ms"};
inline constexpr IntegerSetting kFileDeleteDelayMs{SettingScope::topic, "file.delete.delay.ms"};
inline constexpr IntegerSetting kFlushMessages{SettingScope::topic, "flush.messages"};
inline constexpr IntegerSetting kFlushMs{SettingScope::topic, "flush.ms"};
inline constexpr IntegerSetting kIndexIntervalBytes{SettingScope::topic, "index.interval.bytes"};
inline constexpr IntegerSetting kMaxCompactionLagMs{SettingScope::topic, "max.compaction.lag.ms"};
inline constexpr IntegerSetting kMaxDecompressedMessageBytes{SettingScope::topic, "max.decompressed.message.bytes"};
inline constexpr IntegerSetting kMaxMessageBytes{SettingScope::topic, "max.message.bytes"};
inline constexpr IntegerSetting kMessageTimestampAfterMaxMs{SettingScope::topic, "message.timestamp.after.max.ms"};
inline constexpr IntegerSetting kMessageTimestampBeforeMaxMs{SettingScope::topic, "message.timestamp.before.max.ms"};
inline constexpr TextSetting kMessageTimestampType{SettingScope::topic, "message.timestamp.type"};
inline constexpr RealSetting kMinCleanableDirtyRatio{SettingScope::topic, "min.cleanable.dirty.ratio"};
inline constexpr IntegerSetting kMinCompactionLagMs{SettingScope::topic, "min.compaction.lag.ms"};
inline constexpr IntegerSetting kMinInsyncReplicas{SettingScope::topic, "min.insync.replicas"};
inline constexpr BooleanSetting kPreallocate{SettingScope::topic, "preallocate"};
inline constexpr IntegerSetting kRetentionBytes{SettingScope::topic, "retention.bytes"};
inline constexpr IntegerSetting kRetentionMs{SettingScope::topic, "retention.ms"};
inline constexpr IntegerSetting kSegmentBytes{SettingScope::topic, "segment.bytes"};
inline constexpr IntegerSetting kSegmentIndexBytes{SettingScope::topic, "segment.index.bytes"};
inline constexpr IntegerSetting kSegmentJitterMs{SettingScope::topic, "segment.jitter.ms"};
inline constexpr IntegerSetting kSegmentMs{SettingScope::topic, "segment.ms"};
inline constexpr BooleanSetting kUncleanLeaderElectionEnable{SettingScope::topic, "unclean.leader.election.enable"};

}  // namespace ottla::settings
