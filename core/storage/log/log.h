// The log of a partition: an append-only sequence of batches in segment files, with what is derived from them (indexes,
// leader epochs, producer state). It lives on one loop.
//
// Log itself owns the settings and the state below. Everything else belongs to its parts, and callers use them
// directly.
//
//   dormant      no file is open, and memory holds only the manifest. The ends are exact after a clean shutdown or an
//                unload
//   loading      jobs are using the files, for recovery or a truncation. Nothing else happens meanwhile
//   ready        the log accepts appends and reads
//   quarantined  damage was found in bytes that were durable. The log no longer serves or changes anything, and its
//                owner replaces it (core/replication/replica/replica_repair.h)
//   offline      the disk failed in a way that leaves no valid state here
//
// Everything that needs files fails with not_ready until the log is ready. A new partition's log is ready at once.
//
// Jobs never touch a Log. They get values, and completed() applies their results. A result is dropped if its generation
// is stale: since the job began, the log was truncated, or rewritten after a failed sync.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/foundation/model/topic_name.h"
#include "core/storage/log/load/log_compaction.h"
#include "core/storage/log/load/log_loader.h"
#include "core/storage/log/log_settings.h"
#include "core/storage/log/read/log_reader.h"
#include "core/storage/log/segment/log_appender.h"
#include "core/storage/log/segment/log_segments.h"
#include "core/storage/log/sync/log_durability.h"
#include "core/storage/log/sync/log_sealer.h"

namespace ottla {

class Log {
 public:
  // Makes a dormant log for a partition whose directory exists.
  Log(LogHost& host, LogNumber number, LogManifest manifest, LogSettingsPtr settings);
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  // Creates the directory, the metadata file and the first segment of a new partition, which begins at `start`.
  static LogResult<std::unique_ptr<Log>> create(LogHost& host, LogNumber number, TopicPartition partition,
                                                TopicId topic_id, LogSettingsPtr settings, Offset start = Offset(0));

  // Each part of the log has one responsibility:
  //
  //   segments     the list of segments, the log's ends and the leader epochs
  //   appender     appends, rolls and producer state
  //   reader       reads, searches and scrubs
  //   sealer       the files beside the segments, and the deletion of released segments
  //   compaction   the replacement of segments by compacted ones
  //   loader       loads and truncations
  //   durability   the manifest, the journal's records and the syncs
  LogSegments segments;
  LogAppender appender;
  LogReader reader;
  LogSealer sealer;
  LogCompaction compaction;
  LogLoader loader;
  // This part must be declared last, because its constructor takes over the manifest that other parts read.
  LogDurability durability;

  [[nodiscard]] LogNumber number() const { return number_; }
  [[nodiscard]] const LogManifest& manifest() const { return durability.manifest(); }
  [[nodiscard]] const TopicPartition& partition() const { return manifest().partition; }
  [[nodiscard]] const TopicId& topic_id() const { return manifest().topic_id; }
  [[nodiscard]] std::string directory() const { return partition().text(); }
  [[nodiscard]] bool is_metadata_log() const { return is_metadata_log_; }
  [[nodiscard]] const LogSettings& settings() const { return *settings_; }
  [[nodiscard]] const LogSettingsPtr& shared_settings() const { return settings_; }
  void set_settings(LogSettingsPtr settings);

  // --- What the log holds. Readers can have [log_start, log_end).

  // Returns false for a log that was not shut down cleanly, until that log is loaded. log_end() and size() are
  // meaningless until then.
  [[nodiscard]] bool ends_known() const { return !segments.empty() || loader.is_exact(); }
  [[nodiscard]] Offset log_start() const { return segments.log_start(); }
  [[nodiscard]] Offset log_end() const { return segments.log_end(); }
  // Returns the end of the records that are as durable as the topic's durability policy requires.
  [[nodiscard]] Offset durable_end() const { return settings_->persisted ? durability.synced_end() : log_end(); }
  // Returns the total size of all segments in bytes.
  [[nodiscard]] int64_t size() const;
  // Describes the oldest segment. Returns nothing while the log's ends are unknown.
  [[nodiscard]] std::optional<OldestSegment> oldest_segment() const;
  [[nodiscard]] const LeaderEpochs& epochs() const { return segments.epochs(); }
  [[nodiscard]] const ProducerState& producers() const { return appender.producers(); }
  // Readers of committed records stop here, at or below `high_watermark`. (As in Kafka, recovery after a clean shutdown
  // does not know of transactions that ended above the high watermark, and does not stop before them.)
  [[nodiscard]] Offset last_stable_offset(Offset high_watermark) const;
  void advance_high_watermark(Offset high_watermark);
  // Returns the latest value passed to advance_high_watermark(), capped at the log end, which a truncation may have
  // lowered. After a crash it may be a second old.
  [[nodiscard]] Offset last_high_watermark() const { return std::min(durability.high_watermark(), log_end()); }

  // --- State

  [[nodiscard]] LogState state() const { return state_; }
  [[nodiscard]] uint64_t generation() const { return generation_; }
  [[nodiscard]] bool has_failed() const { return state_ == LogState::quarantined || state_ == LogState::offline; }
  // Returns a human-readable reason why the log is quarantined or offline.
  [[nodiscard]] const std::string& failure_reason() const { return failure_reason_; }
  // Returns whether recovery has found something that damage causes more often than a crash does: a wrong batch after
  // the manifest's end, a bad frame in the journal, or no manifest at all. A failed sync counts, too. Committed records
  // may then be missing. The flag stays set until LogDurability::set_complete(), even across restarts.
  [[nodiscard]] bool may_lack_records() const { return manifest().status.may_lack_records; }
  // Reports damage, once. The log serves nothing from now on.
  void quarantine(std::string what);
  // Takes the log offline because the whole disk has failed. The directory's owner reports the failure.
  void fail_with_disk();
  // Makes the log dormant again, without notifying the host. Its ends stay exact, and the slices that readers hold stay
  // valid. Returns false if the log is busy, or must first write what a shutdown would write; a later call succeeds.
  bool unload(Instant now);

  // Applies the result of a job. Returns false if the log was not waiting for that job.
  bool completed(JobId id, Job& job);
  [[nodiscard]] bool has_running_jobs() const { return loader.has_job() || sealer.has_job() || durability.syncing(); }

  // --- For the parts of the log

  [[nodiscard]] LogResult<> check_ready() const;
  // Checks that the log accepts changes, which requires that it is ready and that no shutdown has begun.
  [[nodiscard]] LogResult<> check_open() const;
  // Returns whether everything is synced, and no job is changing a file of the log.
  [[nodiscard]] bool is_settled() const;
  // Checks the invariants of the log, which must be ready.
  void assert_invariants() const;
  void set_state(LogState state);
  void begin_generation() { ++generation_; }
  void go_offline(std::string what);

 private:
  void enter_failed_state(LogState state, std::string why);

  LogHost& host_;
  const LogNumber number_;
  LogSettingsPtr settings_;
  const bool is_metadata_log_;
  LogState state_ = LogState::dormant;
  uint64_t generation_ = 1;
  std::string failure_reason_;
};

}  // namespace ottla
