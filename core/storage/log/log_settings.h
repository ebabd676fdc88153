// What a log needs to know of its topic's and its node's settings. All partitions of a topic share one object, which
// never changes: Log::set_settings replaces it between two calls. The defaults are those of the settings
// (core/foundation/model/settings).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "core/foundation/base/time.h"
#include "core/foundation/model/limits.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

// cleanup.policy
struct CleanupPolicy {
  bool deletes = false;   // old records are deleted by age and size
  bool compacts = false;  // only the last record of each key is kept
};
CleanupPolicy read_cleanup_policy(const SettingValues& topic);

struct LogSettings {
  LogSettings();  // a topic that sets nothing, on a node that sets nothing
  LogSettings(const SettingValues& topic, const SettingValues& node);

  // segment.bytes, segment.ms, segment.jitter.ms, segment.index.bytes, index.interval.bytes, preallocate
  int64_t segment_size_max;
  Duration segment_age_max;
  Duration segment_jitter_max;
  int64_t segment_index_size_max;
  int64_t index_interval;
  bool preallocate;
  // Without `preallocate`, segments that have grown to this size get space reserved ahead of them, which halves the
  // system's cost of an append.
  int64_t reserve_from = int64_t{1} << 20;

  // ottla.durability=persisted, or flush.messages=1. Otherwise bytes are durable when the system writes them: at the
  // latest when their segment closes, at each checkpoint, and as flush.ms and flush.messages say.
  bool persisted;
  Duration flush_interval;
  int64_t flush_records;

  // cleanup.policy, retention.ms, retention.bytes (-1: no limit), file.delete.delay.ms
  bool deletes = false;
  bool compacts = false;
  int64_t retention_ms;
  int64_t retention_size;
  Duration file_delete_delay;

  // delete.retention.ms, min.compaction.lag.ms, max.compaction.lag.ms, min.cleanable.dirty.ratio
  int64_t delete_retention_ms;
  int64_t min_compaction_lag_ms;
  int64_t max_compaction_lag_ms;
  double min_cleanable_dirty_ratio;
  size_t batch_size_max;    // max.message.bytes: the largest batch that compaction may write
  int32_t record_size_max;  // max.decompressed.message.bytes: compaction and searches by time fail at a larger record

  // The node's: producer.id.expiration.ms, and how many producers a partition remembers.
  Duration producer_expiration;
  size_t producers_max = limits::kProducersMax;

  friend bool operator==(const LogSettings&, const LogSettings&) = default;
};

using LogSettingsPtr = std::shared_ptr<const LogSettings>;

}  // namespace ottla
