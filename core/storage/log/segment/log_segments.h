// The segments of a Log in order of their base offsets, with the log's ends and its leader epochs. A ready log has at
// least one segment, and the last one is the active segment. A dormant log has none.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/storage/log/log_types.h"
#include "core/storage/log/segment/segment.h"

namespace ottla {

struct LoadedLog;

class LogSegments {
 public:
  LogSegments(Log& log, LogHost& host, const LogManifest& manifest)
      : log_(log), host_(host), log_start_(manifest.status.log_start), log_end_(std::max(log_start_, manifest.end())) {}

  [[nodiscard]] bool empty() const { return segments_.empty(); }
  [[nodiscard]] size_t count() const { return segments_.size(); }
  [[nodiscard]] const Segment& operator[](size_t index) const { return *segments_[index]; }
  [[nodiscard]] const Segment& active() const { return *segments_.back(); }
  // Returns the index of the segment that holds `offset`, or of the first one after it, or count() if there is none.
  [[nodiscard]] size_t index_at(Offset offset) const;

  [[nodiscard]] Offset log_start() const { return log_start_; }
  [[nodiscard]] Offset log_end() const { return log_end_; }
  // Raises the log start to `start`, which is at most the log end. The durable log start follows with the journal's
  // next frame, and the host is then notified.
  LogResult<> raise_log_start(Offset start);
  // Drops the segments that are entirely below the log start, and returns how many. Their files are unlinked
  // file.delete.delay.ms after `now`. A segment whose producers are in no snapshot yet is dropped later, once that
  // snapshot is written.
  size_t release_below_log_start(Instant now);

  [[nodiscard]] const LeaderEpochs& epochs() const { return epochs_; }
  [[nodiscard]] EpochEnd epoch_end(LeaderEpoch epoch) const { return epochs_.end_of(epoch, log_end_); }
  // Records that `epoch` starts at the log end. Leaders and followers do so even if nothing is appended in the epoch.
  LogResult<> begin_epoch(LeaderEpoch epoch);

  // Returns the clock advances that tests have made, or null outside test clusters.
  [[nodiscard]] const TimeAdvances* time_advances() const { return host_.time_advances; }
  // Returns the time that tests have added to the ages of the records (time_advances.h), or null if there is none.
  [[nodiscard]] const RecordAges* record_ages() const;
  // Returns the time that tests have added to the age of one record. The result may be too high while the log is
  // dormant, and too low for an offset below the log start.
  [[nodiscard]] Duration added_age(Offset offset) const;

  // Frees the in-memory indexes of segments whose index files are written. A cold read fetches them again.
  void trim_memory();

  // --- For the other parts of the log

  [[nodiscard]] Segment& operator[](size_t index) { return *segments_[index]; }
  [[nodiscard]] Segment& active() { return *segments_.back(); }
  [[nodiscard]] std::span<const std::unique_ptr<Segment>> all() { return segments_; }
  [[nodiscard]] std::span<const std::unique_ptr<Segment>> closed() { return all().first(count() - 1); }
  [[nodiscard]] Segment* find(Offset base);
  [[nodiscard]] std::string path_of(const Segment& segment) const;
  IoResult<FilePtr> open(Segment& segment, Access access);

  void add(std::unique_ptr<Segment> segment) { segments_.push_back(std::move(segment)); }
  void remove_active() { segments_.pop_back(); }
  // Accounts for a batch that was written to the end of the active segment.
  void add_batch(const StoredBatchHeader& batch, LeaderEpoch epoch);
  // Drops segments like release_below_log_start(), but does not ask for a producer snapshot.
  size_t release_saved(Instant now);
  void truncate_epochs(Offset end);
  // Replaces the segments from the base of `compacted` up to `end`. Returns their bases, except for the first.
  std::vector<Offset> replace(std::unique_ptr<Segment> compacted, Offset end);
  // Takes the segments of a finished load, and the ends and epochs of the manifest. `was_served` means that readers may
  // hold slices from before an unload.
  void install(LoadedLog& loaded, bool is_truncation, bool was_served);
  void discard_ends() { log_start_ = log_end_ = Offset(0); }
  void unload();

 private:
  [[nodiscard]] size_t releasable_count() const;

  Log& log_;
  LogHost& host_;
  Offset log_start_;
  Offset log_end_;
  std::vector<std::unique_ptr<Segment>> segments_;
  LeaderEpochs epochs_;
};

}  // namespace ottla
