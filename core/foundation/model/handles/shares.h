// Handles for the settings of delivery to share groups.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr BooleanSetting kDeadLetterCopyRecord{SettingScope::group, "errors.deadletterqueue.copy.record.enable"};
inline constexpr BooleanSetting kDeadLetterGroupEnable{SettingScope::topic, "errors.deadletterqueue.group.enable"};
inline constexpr TextSetting kDeadLetterTopicName{SettingScope::group, "errors.deadletterqueue.topic.name"};
inline constexpr TextSetting kDeadLetterTopicNamePrefix{SettingScope::node, "errors.deadletterqueue.topic.name.prefix"};
inline constexpr IntegerSetting kGroupShareMaxShareSessions{SettingScope::node, "group.share.max.share.sessions"};
inline constexpr TextSetting kShareAutoOffsetReset{SettingScope::group, "share.auto.offset.reset"};
inline constexpr IntegerSetting kShareDeliveryCountLimit{SettingScope::group, "share.delivery.count.limit"};
inline constexpr TextSetting kShareIsolationLevel{SettingScope::group, "share.isolation.level"};
inline constexpr IntegerSetting kSharePartitionMaxRecordLocks{SettingScope::group, "share.partition.max.record.locks"};
inline constexpr IntegerSetting kShareRecordLockDurationMs{SettingScope::group, "share.record.lock.duration.ms"};
inline constexpr BooleanSetting kShareRenewAcknowledgeEnable{SettingScope::group, "share.renew.acknowledge.enable"};
inline constexpr IntegerSetting kShareRetryBackoffMaxMs{SettingScope::group, "ottla.share.retry.backoff.max.ms"};
inline constexpr IntegerSetting kShareRetryBackoffMs{SettingScope::group, "ottla.share.retry.backoff.ms"};

}  // namespace ottla::settings
