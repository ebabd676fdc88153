// The sync rounds of a data directory. A round covers logs that were dirty when it began, and the next round of its
// kind begins when it is done: that is group commit. A log is in one round at a time. The kinds do not wait for each
// other:
//
//   metadata   the metadata log alone. It never syncs the whole disk, which may take seconds
//   persisted  logs whose producers wait. The round is split into jobs that may run at once
//   names      the names of new partitions, and of new segments of lazy logs
//   lazy       logs that are not persisted: closed segments some time after they closed, all bytes at each checkpoint,
//              and as flush.ms and flush.messages say
//
// A round has at most `logs_max` logs, so that the turn that applies its results is short. More logs take more rounds.
#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/base/hash_map.h"
#include "core/base/time.h"
#include "core/io/job.h"
#include "core/log/log.h"
#include "core/log/log_host.h"

namespace ottla {

class SyncRounds {
 public:
  struct Options {
    size_t logs_max = 0;
    size_t jobs_max = 0;        // of a `persisted` round
    size_t sync_all_above = 0;  // with so many files in a round, sync_all() is cheaper than one sync each
    Duration closed_delay;
  };

  SyncRounds(LogHost& host, Jobs& jobs, const Options& options) : host_(host), jobs_(jobs), options_(options) {}

  // --- As in LogHost
  void on_dirty(const Log& log, Instant now);
  void on_new_segment(const Log& log, Instant now);
  void on_flush_due(const Log& log) { lazy_due_.push_back(log.number()); }

  // Everything that is dirty now becomes due.
  void make_all_due();
  // Begins the rounds that are due, unless one of their kind runs. Returns how many logs they took.
  size_t start(Instant now);
  // Returns how many logs the job had; none if it is not of a round.
  std::optional<size_t> completed(JobId id, Job& job, Instant now);

  [[nodiscard]] bool running() const;
  [[nodiscard]] Instant next_deadline(Instant now) const;
  // Returns the duration of the last `metadata` or `persisted` round, once.
  std::optional<Duration> take_round_time() { return std::exchange(round_time_, std::nullopt); }

 private:
  enum Kind : uint8_t { metadata, persisted, names, lazy, kind_count };
  struct Round {
    std::vector<JobId> jobs;  // empty: none runs
    Instant began;
  };
  using Queue = std::deque<LogNumber>;  // may name a log several times

  [[nodiscard]] Queue& queue_of_persisted(const Log& log) { return log.is_metadata_log() ? metadata_ : persisted_; }
  size_t start(Kind kind, Queue& queue, Log::SyncScope scope, Instant now);

  LogHost& host_;
  Jobs& jobs_;
  const Options options_;
  std::array<Round, kind_count> rounds_;
  Queue metadata_;
  Queue persisted_;
  Queue names_;
  Queue lazy_;  // wait for the next checkpoint
  Queue lazy_due_;
  Queue closed_;        // lazy logs that closed a segment
  Instant closed_due_;  // when the first of closed_ is to be synced
  // Lazy logs with flush.ms, by when they are due. A log is listed once.
  std::set<std::pair<Instant, LogNumber>> flushes_;
  CounterMap<LogNumber, Instant> flush_times_;
  std::optional<Duration> round_time_;
};

}  // namespace ottla
