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
    size_t jobs_max = 0;        // of a `persisted` round
    size_t sync_all_above = 0;  // with so many files in a round, sync_all() is cheaper than one sync each
    Duration closed_delay;
    int64_t copy_size_max = 0;  // a log with more new bytes syncs its own files
  };

  SyncRounds(LogHost& host, Jobs& jobs, const Options& options) : host_(host), jobs_(jobs), options_(options) {}

  // --- As in LogHost
  void on_dirty(Log& log, Instant now);
  void on_appended(const Log& log) { appended_.push_back(log.number()); }
  void on_segment_closed(const Log& log, Instant now);
  void on_flush_due(const Log& log) { (log.is_metadata_log() ? metadata_ : background_).push_back(log.number()); }

  // The dirty files become due: those of logs that are not persisted, or those that the journal has copies of.
  void make_lazy_due();
  void make_copied_due();
  // The next frame is written as soon as possible, if there is a record for it.
  void request_frame(JobPriority priority) { frame_priority_ = std::min(priority, frame_priority_.value_or(priority)); }
  [[nodiscard]] bool is_frame_requested() const { return frame_priority_.has_value(); }
  // Begins the rounds that are due, unless one of their kind runs. Both return how many logs they took.
  size_t start(Instant now);
  size_t start_frame(Instant now);
  // Returns how many logs the job had; none if it is not of a round.
  std::optional<size_t> completed(JobId id, JobResult& job, Instant now);

  [[nodiscard]] bool running() const;
  // Of the rounds that run and that somebody waits for; never() if there is none.
  [[nodiscard]] Instant oldest_began() const;
  [[nodiscard]] Instant next_deadline(Instant now) const;
  // Returns the duration of the last round that somebody has waited for, once.
  std::optional<Duration> take_round_time() { return std::exchange(round_time_, std::nullopt); }

 private:
  enum Kind : uint8_t { metadata, persisted, background, kind_count };
  struct Round {
    std::vector<JobId> jobs;  // empty: none runs
    Instant began;
  };
  using Queue = std::deque<LogNumber>;  // may name a log several times

  [[nodiscard]] bool should_copy(const LogDurability& log, int64_t size) const;
  size_t start(Kind kind, Queue& queue, SyncScope scope, Instant now);

  LogHost& host_;
  Jobs& jobs_;
  const Options options_;
  std::array<Round, kind_count> rounds_;
  std::optional<JobPriority> frame_priority_;
  Instant frame_began_;
  Queue appended_;  // wait for the next frame, which copies their batches or passes them on
  Queue persisted_;
  Queue metadata_;
  Queue background_;
  Queue lazy_;          // wait for the next checkpoint
  Queue copied_;        // the same, and are persisted
  Queue closed_;        // lazy logs that closed a segment
  Instant closed_due_;  // when the first of closed_ is to be synced
  // Lazy logs with flush.ms, by when they are due. A log is listed once.
  std::set<std::pair<Instant, LogNumber>> flushes_;
  CounterMap<LogNumber, Instant> flush_times_;
  std::optional<Duration> round_time_;
};

}  // namespace ottla
