#include "core/storage/log/log_settings.h"

#include <algorithm>

#include "core/foundation/model/handles/replicas.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {
namespace {

Duration duration_of(const SettingValues& values, const settings::IntegerSetting& setting) {
  return Duration::from_ms(values.get(setting));
}

// A mirror topic follows the log start of its source. With a retention of its own it could lack records that the source
// still has, and that a group has not read.
bool is_mirror(const SettingValues& topic) { return !topic.get(settings::kMirrorSource).empty(); }

}  // namespace

CleanupPolicy read_cleanup_policy(const SettingValues& topic) {
  CleanupPolicy policy;
  SettingList words = topic.get(settings::kCleanupPolicy);
  while (const auto word = words.next()) {
    policy.deletes |= *word == "delete";
    policy.compacts |= *word == "compact";
  }
  // The controller refuses to compact a tiered topic, but the cluster's default may have changed since.
  if (policy.compacts && topic.get(settings::kRemoteStorageEnable)) return {.deletes = true};
  return policy;
}

LogSettings::LogSettings()
    : LogSettings(SettingValues(SettingScope::topic, SettingProfile::node),
                  SettingValues(SettingScope::node, SettingProfile::node)) {}

LogSettings::LogSettings(const SettingValues& topic, const SettingValues& node)
    : segment_size_max(topic.get(settings::kSegmentBytes)),
      segment_age_max(duration_of(topic, settings::kSegmentMs)),
      segment_jitter_max(duration_of(topic, settings::kSegmentJitterMs)),
      segment_index_size_max(topic.get(settings::kSegmentIndexBytes)),
      index_interval(topic.get(settings::kIndexIntervalBytes)),
      preallocate(topic.get(settings::kPreallocate)),
      persisted(topic.get(settings::kDurability) == "persisted" || topic.get(settings::kFlushMessages) == 1),
      flush_interval(duration_of(topic, settings::kFlushMs)),
      flush_records(topic.get(settings::kFlushMessages)),
      retention_ms(is_mirror(topic) ? -1 : topic.get(settings::kRetentionMs)),
      retention_size(is_mirror(topic) ? -1 : topic.get(settings::kRetentionBytes)),
      file_delete_delay(duration_of(topic, settings::kFileDeleteDelayMs)),
      delete_retention_ms(topic.get(settings::kDeleteRetentionMs)),
      min_compaction_lag_ms(topic.get(settings::kMinCompactionLagMs)),
      max_compaction_lag_ms(topic.get(settings::kMaxCompactionLagMs)),
      min_cleanable_dirty_ratio(topic.get(settings::kMinCleanableDirtyRatio)),
      batch_size_max(std::min(static_cast<size_t>(topic.get(settings::kMaxMessageBytes)), limits::kBatchSizeMax)),
      record_size_max(static_cast<int32_t>(topic.get(settings::kMaxDecompressedMessageBytes))),
      producer_expiration(duration_of(node, settings::kProducerIdExpirationMs)) {
  const CleanupPolicy cleanup = read_cleanup_policy(topic);
  deletes = cleanup.deletes;
  compacts = cleanup.compacts;
  if (!topic.get(settings::kRemoteStorageEnable)) return;
  tiering = {.retention = deletes ? RetentionLimits{retention_ms, retention_size} : RetentionLimits(),
             .copies = !topic.get(settings::kRemoteCopyDisable),
             .copy_lag_ms = topic.get(settings::kRemoteCopyLagMs),
             .copy_lag_size = topic.get(settings::kRemoteCopyLagBytes)};
  // Local retention deletes no record, so it applies to mirror topics and without a cleanup policy, too.
  const auto local = [&](const settings::IntegerSetting& own, const settings::IntegerSetting& total) {
    constexpr int64_t kLikeTotal = -2;
    return topic.get(own) != kLikeTotal ? topic.get(own) : cleanup.deletes ? topic.get(total) : -1;
  };
  deletes = true;
  retention_ms = local(settings::kLocalRetentionMs, settings::kRetentionMs);
  retention_size = local(settings::kLocalRetentionBytes, settings::kRetentionBytes);
}

}  // namespace ottla
