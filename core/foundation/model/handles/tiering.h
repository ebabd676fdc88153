// Handles for the settings of tiered storage.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr BooleanSetting kRemoteStorageEnable{SettingScope::topic, "remote.storage.enable"};
inline constexpr IntegerSetting kLocalRetentionMs{SettingScope::topic, "local.retention.ms"};
inline constexpr IntegerSetting kLocalRetentionBytes{SettingScope::topic, "local.retention.bytes"};
inline constexpr BooleanSetting kRemoteCopyDisable{SettingScope::topic, "remote.log.copy.disable"};
inline constexpr IntegerSetting kRemoteCopyLagMs{SettingScope::topic, "remote.copy.lag.ms"};
inline constexpr IntegerSetting kRemoteCopyLagBytes{SettingScope::topic, "remote.copy.lag.bytes"};
inline constexpr BooleanSetting kRemoteDeleteOnDisable{SettingScope::topic, "remote.log.delete.on.disable"};

inline constexpr TextSetting kRemoteUrl{SettingScope::node, "ottla.remote.url"};
inline constexpr IntegerSetting kRemoteUploadBytes{SettingScope::node, "ottla.remote.upload.bytes"};
inline constexpr IntegerSetting kRemoteUploadMs{SettingScope::node, "ottla.remote.upload.ms"};
inline constexpr IntegerSetting kRemoteDeleteDelayMs{SettingScope::node, "ottla.remote.delete.delay.ms"};
inline constexpr IntegerSetting kRemoteScrubIntervalMs{SettingScope::node, "ottla.remote.scrub.interval.ms"};
inline constexpr BooleanSetting kRemoteSystemEnable{SettingScope::node, "remote.log.storage.system.enable"};
inline constexpr IntegerSetting kRemoteTaskIntervalMs{SettingScope::node, "remote.log.manager.task.interval.ms"};
inline constexpr IntegerSetting kRemoteBackoffMs{SettingScope::node, "remote.log.manager.task.retry.backoff.ms"};
inline constexpr IntegerSetting kRemoteBackoffMaxMs{SettingScope::node, "remote.log.manager.task.retry.backoff.max.ms"};
inline constexpr IntegerSetting kRemoteCopiers{SettingScope::node, "remote.log.manager.copier.thread.pool.size"};
inline constexpr IntegerSetting kRemoteSweepers{SettingScope::node, "remote.log.manager.expiration.thread.pool.size"};
inline constexpr IntegerSetting kRemoteReaders{SettingScope::node, "remote.log.reader.threads"};
inline constexpr IntegerSetting kRemoteCopyRate{SettingScope::node, "remote.log.manager.copy.max.bytes.per.second"};
inline constexpr IntegerSetting kRemoteFetchRate{SettingScope::node, "remote.log.manager.fetch.max.bytes.per.second"};
inline constexpr IntegerSetting kRemoteFetchMaxWaitMs{SettingScope::node, "remote.fetch.max.wait.ms"};
inline constexpr IntegerSetting kRemoteListOffsetsTimeoutMs{SettingScope::node,
                                                            "remote.list.offsets.request.timeout.ms"};
inline constexpr BooleanSetting kFollowerFetchLastTiered{SettingScope::node,
                                                         "follower.fetch.last.tiered.offset.enable"};

}  // namespace ottla::settings
