// Handles for the settings of logs, replicas and their replication.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr IntegerSetting kLogCleanerBackoffMs{SettingScope::node, "log.cleaner.backoff.ms"};
inline constexpr IntegerSetting kLogCleanerDedupeBufferSize{SettingScope::node, "log.cleaner.dedupe.buffer.size"};
inline constexpr RealSetting kLogCleanerIoMaxBytesPerSecond{SettingScope::node, "log.cleaner.io.max.bytes.per.second"};
inline constexpr IntegerSetting kLogInitialTaskDelayMs{SettingScope::node, "log.initial.task.delay.ms"};
inline constexpr IntegerSetting kLogFlushOffsetCheckpointIntervalMs{SettingScope::node,
                                                                    "log.flush.offset.checkpoint.interval.ms"};
inline constexpr IntegerSetting kLogIdleMs{SettingScope::node, "ottla.log.idle.ms"};
inline constexpr IntegerSetting kReplicationCatchUpRate{SettingScope::node,
                                                        "ottla.replication.catch.up.bytes.per.second"};
inline constexpr IntegerSetting kLeaderReplicationThrottledRate{SettingScope::node,
                                                                "leader.replication.throttled.rate"};
inline constexpr IntegerSetting kFollowerReplicationThrottledRate{SettingScope::node,
                                                                  "follower.replication.throttled.rate"};
inline constexpr IntegerSetting kJournalFileBytes{SettingScope::node, "ottla.journal.file.bytes"};
inline constexpr IntegerSetting kDiskReserveBytes{SettingScope::node, "ottla.disk.reserve.bytes"};
inline constexpr IntegerSetting kScrubRate{SettingScope::node, "ottla.scrub.bytes.per.second"};
inline constexpr IntegerSetting kScrubIntervalMs{SettingScope::node, "ottla.scrub.interval.ms"};
inline constexpr IntegerSetting kReplicationWindowBytes{SettingScope::node, "ottla.replication.window.bytes"};
inline constexpr IntegerSetting kLogRetentionCheckIntervalMs{SettingScope::node, "log.retention.check.interval.ms"};
inline constexpr IntegerSetting kProducerIdExpirationCheckIntervalMs{SettingScope::node,
                                                                     "producer.id.expiration.check.interval.ms"};
inline constexpr IntegerSetting kProducerIdExpirationMs{SettingScope::node, "producer.id.expiration.ms"};
inline constexpr IntegerSetting kReplicaStallTimeoutMs{SettingScope::node, "ottla.replica.stall.timeout.ms"};
inline constexpr IntegerSetting kReplicaLagTimeMaxMs{SettingScope::node, "replica.lag.time.max.ms"};

}  // namespace ottla::settings
