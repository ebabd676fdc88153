// The sync rounds of a data directory. A round covers logs that were dirty when it began, and the next round of its
// kind begins when it is done: that is group commit. The kinds do not wait for each other:
//
//   journal      one frame, with copies of the new batches of all persisted logs that have few
//   persisted    the files of persisted logs that have many, so that these are written once. It is split into jobs
//                that may run at once
//   metadata     the files of the metadata log. It never syncs the whole disk, which may take seconds
//   background   nobody waits: all dirty files at each checkpoint, closed segments some time after they closed, and
//                what flush.ms and flush.messages ask for
//
// A round has at most `logs_max` logs, so that the turn that applies its results is short. More logs take more rounds.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/time.h"
#include "core/foundation/io/job.h"
#include "core/storage/log/log.h"
#include "core/storage/log/log_host.h"

namespace ottla {

class SyncRounds {
 public:
  struct Options {
    size_t logs_max = 0;
    // A `persisted` round is split into at most this many jobs.
    size_t jobs_max = 0;
    // A background round with at least this many files calls sync_all(), which is cheaper than syncing each file.
    size_t sync_all_above = 0;
    Duration closed_delay;
    // If a log has more new bytes than this, it syncs its own files instead of copying the bytes into the journal.
    int64_t copy_size_max = 0;
  };

  SyncRounds(LogHost& host, Jobs& jobs, const Options& options) : host_(host), jobs_(jobs), options_(options) {}

  // --- The notifications of LogHost (log_host.h)
  void on_dirty(Log& log, Instant now);
  void on_appended(const Log& log) { appended_.push_back(log.number()); }
  void on_segment_closed(const Log& log, Instant now);
  void on_flush_due(const Log& log) { (log.is_metadata_log() ? metadata_ : background_).push_back(log.number()); }

  // make_lazy_due() schedules a sync of the dirty logs that are not persisted. make_copied_due() does so for the
  // persisted logs, whose batches the journal has copied.
  void make_lazy_due();
  void make_copied_due();
  // Asks for the journal's next frame to be written as soon as possible, if there is a record for it.
  void request_frame(JobPriority priority) { frame_priority_ = std::min(priority, frame_priority_.value_or(priority)); }
  [[nodiscard]] bool is_frame_requested() const { return frame_priority_.has_value(); }
  // start() begins each round that is due, unless a round of the same kind is running. start_frame() does so for the
  // journal's round. Both return the number of logs that they took.
  size_t start(Instant now);
  size_t start_frame(Instant now);
  // Returns the number of logs that the finished job covered, or nothing if the job is not part of a sync round.
  std::optional<size_t> completed(JobId id, JobResult& job, Instant now);

  [[nodiscard]] bool running() const;
  // Returns the start time of the oldest running round that somebody waits for, or never() if there is none.
  [[nodiscard]] Instant oldest_began() const;
  [[nodiscard]] Instant next_deadline(Instant now) const;
  // Returns the duration of the last round that somebody waited for. Each duration is returned once.
  std::optional<Duration> take_round_time() { return std::exchange(round_time_, std::nullopt); }

 private:
  enum Kind : uint8_t { metadata, persisted, background, kind_count };
  struct Round {
    // The list of jobs is empty while no sync round of this kind runs.
    std::vector<JobId> jobs;
    Instant began;
  };
  // A queue may name a log several times.
  using Queue = std::deque<LogNumber>;

  [[nodiscard]] bool should_copy(const LogDurability& log, int64_t size) const;
  size_t start(Kind kind, Queue& queue, SyncScope scope, Instant now);

  LogHost& host_;
  Jobs& jobs_;
  const Options options_;
  std::array<Round, kind_count> rounds_;
  std::optional<JobPriority> frame_priority_;
  Instant frame_began_;
  // These logs have new batches. The journal's next frame copies the batches, or else the log's own files are synced.
  Queue appended_;
  Queue persisted_;
  Queue metadata_;
  Queue background_;
  // These dirty logs wait for the next checkpoint. `copied_` has the persisted logs, and `lazy_` has the others.
  Queue lazy_;
  Queue copied_;
  // These logs are not persisted, and have closed a segment.
  Queue closed_;
  // The first log in closed_ is due for its sync at this time.
  Instant closed_due_;
  // Orders the logs that have flush.ms and are not persisted by the time at which their sync is due. Each log is listed
  // once.
  std::set<std::pair<Instant, LogNumber>> flushes_;
  CounterMap<LogNumber, Instant> flush_times_;
  std::optional<Duration> round_time_;
};

}  // namespace ottla
