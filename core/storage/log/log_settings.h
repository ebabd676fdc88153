// The topic and node settings that a log needs. All partitions of a topic share one immutable object, and
// Log::set_settings() replaces it when a setting changes. The defaults are defined in core/foundation/model/settings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "core/foundation/base/time.h"
#include "core/foundation/model/limits/producers.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

// The parsed value of cleanup.policy.
struct CleanupPolicy {
  bool deletes = false;
  bool compacts = false;
};
CleanupPolicy read_cleanup_policy(const SettingValues& topic);

// A limit of -1 means none.
struct RetentionLimits {
  int64_t ms = -1;
  int64_t size = -1;

  friend bool operator==(const RetentionLimits&, const RetentionLimits&) = default;
};

// The settings of a topic with remote.storage.enable.
struct TieringSettings {
  // These limit both tiers together.
  RetentionLimits retention;
  // These come from remote.log.copy.disable, remote.copy.lag.ms and remote.copy.lag.bytes.
  bool copies = true;
  int64_t copy_lag_ms = 0;
  int64_t copy_lag_size = -1;

  friend bool operator==(const TieringSettings&, const TieringSettings&) = default;
};

struct LogSettings {
  // The default constructor takes the default of every setting.
  LogSettings();
  LogSettings(const SettingValues& topic, const SettingValues& node);

  // These come from segment.bytes, segment.ms, segment.jitter.ms, segment.index.bytes, index.interval.bytes and
  // preallocate.
  int64_t segment_size_max;
  Duration segment_age_max;
  Duration segment_jitter_max;
  int64_t segment_index_size_max;
  int64_t index_interval;
  bool preallocate;
  // Without `preallocate`, segments that have grown to this size get space reserved ahead of them, which halves the
  // system's cost of an append.
  int64_t reserve_from = int64_t{1} << 20;

  // A log is persisted with ottla.durability=persisted or flush.messages=1. Otherwise its bytes are durable when the
  // operating system writes them. Such a log is synced after a segment closes, at each checkpoint, and as flush.ms and
  // flush.messages say.
  bool persisted;
  Duration flush_interval;
  int64_t flush_records;

  // These come from cleanup.policy, retention.ms, retention.bytes and file.delete.delay.ms. A retention of -1 means no
  // limit. A tiered topic has local.retention.ms and local.retention.bytes here.
  bool deletes = false;
  bool compacts = false;
  int64_t retention_ms;
  int64_t retention_size;
  Duration file_delete_delay;
  std::optional<TieringSettings> tiering;

  // These come from delete.retention.ms, min.compaction.lag.ms, max.compaction.lag.ms and min.cleanable.dirty.ratio.
  int64_t delete_retention_ms;
  int64_t min_compaction_lag_ms;
  int64_t max_compaction_lag_ms;
  double min_cleanable_dirty_ratio;
  // Compaction writes no batch that is larger than this (max.message.bytes).
  size_t batch_size_max;
  // Compaction and searches by timestamp fail at a larger record (max.decompressed.message.bytes).
  int32_t record_size_max;

  // These apply to the whole node: producer.id.expiration.ms, and the number of producers that a partition remembers.
  Duration producer_expiration;
  size_t producers_max = limits::kProducersMax;

  friend bool operator==(const LogSettings&, const LogSettings&) = default;
};

using LogSettingsPtr = std::shared_ptr<const LogSettings>;

}  // namespace ottla
