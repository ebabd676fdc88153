#include "core/replication/replica/log_maintenance.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/handles/replicas.h"
#include "core/storage/cleanup/compaction_pass.h"
#include "core/storage/cleanup/retention.h"

namespace ottla {
namespace {

constexpr Duration kIdleScanInterval = Duration::from_s(10);
constexpr Duration kIdleScanTimePerReplica = Duration::from_ms(2);
constexpr size_t kIdleScanLogsMax = 1024;
constexpr size_t kIdleScanFlushesMax = 8;  // logs that begin to write in one step: others need the disk too

// Whether a round of retention has nothing to do for the log, and need not load it.
bool can_skip(const Log& log, Timestamp wall) {
  switch (log.state()) {
    case LogState::quarantined:
    case LogState::offline: return true;
    case LogState::loading: return false;
    case LogState::ready: return log.size() == 0;
    case LogState::dormant: break;
  }
  if (log.ends_known() && log.size() == 0) return true;
  return !needs_retention(log, wall) && (!log.settings().compacts || is_compacted(log));
}

LogResult<> delete_old_segments(Replica& replica, Timestamp wall, Instant now, Marks& marks) {
  if (!replica.ready()) return {};
  Log& log = replica.log();
  // No batch comes that would close the active segment.
  if (replica.disk_state() != DiskState::usable && log.log_start() == log.log_end() &&
      (!replica.is_leader() || replica.is_tiered()))
    OTTLA_TRY_DONE(log.appender.roll());
  // A follower's log starts where its leader's does. Otherwise the leader would send consumers here for records that
  // are gone, and they would be sent back and forth.
  if (!replica.is_leader()) {
    log.segments.release_below_log_start(now);
    return {};
  }
  const Offset start_before = log.log_start();
  const Offset high_watermark = replica.high_watermark();
  OTTLA_TRY(const size_t gone, apply_retention(log, replica.local_start_max(), wall, now, marks));
  // Retention deletes only committed records.
  OTTLA_ASSERT(log.log_start() <= std::max(start_before, high_watermark), log.log_start(), high_watermark);
  if (gone > 0 || log.log_start() > start_before) replica.mark_changed();
  return {};
}

// Compaction keeps the tombstones from this offset on, because a follower has yet to receive them.
Offset unsent_start_of(const Replica& replica) {
  return replica.as_leader() == nullptr ? Offset(INT64_MAX) : replica.as_leader()->unsent_start();
}

}  // namespace

void LogMaintenance::begin(Instant now) {
  const Compactor::Options options{.map_size_max =
                                       std::min(map_size_max_ / logs_.directories().size(),
                                                static_cast<size_t>(node_.get(settings::kLogCleanerDedupeBufferSize)))};
  for (const OpenDirectory& each : logs_.directories()) cleaners_.push_back({Compactor(*each.logs, entropy_, options)});
  // Shorter intervals cut the default delay, but an operator may rely on one that is set.
  const bool is_delay_set = node_.source(settings::kLogInitialTaskDelayMs.name) != ConfigSource::default_config;
  not_before_ = is_delay_set ? now + initial_delay() : now;
  next_retention_ = std::max(not_before_, now + std::min(initial_delay(), retention_interval()));
  next_search_ = std::max(not_before_, now + std::min(initial_delay(), compaction_interval()));
  next_idle_scan_ = now;
}

Duration LogMaintenance::initial_delay() const {
  return Duration::from_ms(node_.get(settings::kLogInitialTaskDelayMs));
}

Duration LogMaintenance::retention_interval() const {
  return Duration::from_ms(node_.get(settings::kLogRetentionCheckIntervalMs));
}

Duration LogMaintenance::compaction_interval() const {
  return std::max(Duration::from_ms(node_.get(settings::kLogCleanerBackoffMs)), kStep);
}

void LogMaintenance::tick(Instant now, Timestamp wall, bool is_clock_trusted) {
  if (stopping_) return;
  if (now >= next_retention_ || has_loaded_a_log()) {
    if (!scan_.has_value()) scan_.emplace();
    scan_logs(now, wall);
    next_retention_ = now + (scan_.has_value() ? kStep : retention_interval());
  }
  if (now >= next_search_) {
    if (is_clock_trusted) search(now, wall);
    next_search_ = now + (searched_count_ > 0 ? kStep : compaction_interval());
  }
  for (Cleaner& cleaner : cleaners_) {
    if (!is_clock_trusted) cleaner.queue.clear();
    if (cleaner.compactor.compacting() || cleaner.can_start())
      cleaner.compactor.set_rate_max(node_.get(settings::kLogCleanerIoMaxBytesPerSecond));
    cleaner.compactor.resume(now);
    if (cleaner.can_start()) start_pass(cleaner, now, wall);
    if (!cleaner.needs_search()) continue;
    cleaner.has_worked = false;
    next_search_ = std::min(next_search_, now + kStep);
  }
}

Instant LogMaintenance::next_deadline() const {
  if (stopping_) return Instant::never();
  if (has_loaded_a_log()) return {};
  Instant next = std::min({next_retention_, next_search_, next_idle_scan_});
  for (const Cleaner& cleaner : cleaners_) {
    if (cleaner.can_start() || cleaner.needs_search()) return {};
    next = std::min(next, cleaner.compactor.next_deadline());
  }
  return next;
}

// --- Retention

Log* LogMaintenance::find_log(const TopicPartition& partition) const {
  for (const OpenDirectory& directory : logs_.directories()) {
    if (Log* log = directory.logs->find(partition)) return log;
  }
  return nullptr;
}

bool LogMaintenance::has_loaded_a_log() const {
  return std::ranges::any_of(loading_, [&](const TopicPartition& partition) {
    const Log* log = find_log(partition);
    return log == nullptr || log->state() != LogState::loading;
  });
}

// Makes a step of the round. A log that has to be loaded first gets its turn when it is, and the round waits for it.
void LogMaintenance::scan_logs(Instant now, Timestamp wall) {
  std::erase_if(loading_, [&](const TopicPartition& partition) {
    Log* log = find_log(partition);
    if (log != nullptr && log->state() == LogState::loading) return false;
    if (Replica* replica = log != nullptr && log->state() == LogState::ready ? applier_.get_or_create(*log) : nullptr) {
      enforce_retention(*replica, now, wall);
      if (log->settings().compacts) next_search_ = std::min(next_search_, now + kStep);
    }
    return true;
  });

  for (size_t count = 0; count < kLogsPerStepMax && loading_.size() < kLoadingMax; ++count) {
    Log* log = logs_.next(*scan_);
    if (log == nullptr) {
      if (loading_.empty()) scan_.reset();
      return;
    }
    if (can_skip(*log, wall)) continue;
    Replica* replica = applier_.get_or_create(*log);
    if (replica == nullptr) continue;
    if (log->state() == LogState::ready) {
      enforce_retention(*replica, now, wall);
    } else {
      loading_.push_back(log->partition());
    }
  }
}

bool LogMaintenance::enforce_retention(Replica& replica, Instant now, Timestamp wall) {
  LogDirectory& directory = logs_.directory(replica.number());
  const auto gone = delete_old_segments(replica, wall, now, directory.marks);
  if (!gone.ok()) {
    directory.sink.warn("could not delete old segments",
                        {{"partition", replica.partition().text()}, {"reason", text(gone.error().code())}});
    return false;
  }
  return true;
}

std::string_view LogMaintenance::catch_up(Replica& replica, Instant now, Timestamp wall) {
  if (replica.state() == ReplicaState::failed || replica.leader() == kNoBroker) return {};
  if (!replica.ready() || cleaners_.empty()) return "the recovery";
  Log& log = replica.log();
  const auto is_aged = [&](Offset offset) {
    return offset < log.log_end() && log.segments.added_age(offset) > Duration();
  };
  log.appender.expire_producers(wall);
  if (!is_aged(log.segments[0].base())) return {};

  Compactor& compactor = compactor_of(log);
  if (compactor.is_compacting(log)) return "the compaction";
  if (is_aged(log.log_end() - 1) && !log.appender.roll().ok()) return "a new segment";
  // A segment is neither released nor compacted before it is synced.
  if (log.durability.flushed_end() < log.segments.active().base()) {
    if (!log.durability.syncing()) log.durability.request_flush();
    return "a sync";
  }
  // Aged records may be above the high watermark, and so may the marker of their transaction.
  const Offset stable = replica.last_stable_offset();
  const bool is_behind =
      is_aged(replica.high_watermark()) || (is_aged(stable) && stable < log.last_stable_offset(log.log_end()));
  const bool compacts = log.settings().compacts;
  if (is_behind && (compacts || replica.is_leader())) return "the high watermark";

  if (compacts && (!compactor.is_idle() || held_.contains(log.number()))) return "the compactor";
  if (!enforce_retention(replica, now, wall)) return "retention";
  // The check brings the log start and the high watermark to the followers without delay.
  (void)replica.request_leadership_check();
  const bool is_done =
      !compacts || compactor.catch_up(log, replica.high_watermark(), unsent_start_of(replica), wall, now);
  return is_done ? "" : "the compaction";
}

// --- Compaction

Compactor& LogMaintenance::compactor_of(const Log& log) { return cleaners_[directory_of(log.number())].compactor; }

void LogMaintenance::search(Instant now, Timestamp wall) {
  const auto replicas = table_.all();
  for (size_t work = 0; searched_count_ < replicas.size(); ++searched_count_, ++work) {
    if (work >= kSearchedPerStepMax) return;
    const Replica& replica = *replicas[searched_count_];
    const Log& log = replica.log();
    if (!replica.ready() || !log.settings().compacts) continue;
    Cleaner& cleaner = cleaners_[directory_of(log.number())];
    work += log.segments.count();
    // The compacted end of a log rises when it has replaced its segments. Only a search after that can judge it.
    if (cleaner.compactor.is_compacting(log)) {
      cleaner.has_worked = true;
    } else if (const auto range = cleaner.compactor.find_dirty(log, replica.high_watermark(), wall, now)) {
      cleaner.found.push_back({range->overdue, range->dirty_ratio(), range->dirty_size, log.number()});
    }
  }
  searched_count_ = 0;
  for (Cleaner& cleaner : cleaners_) {
    cleaner.queue = std::exchange(cleaner.found, {});
    std::sort(cleaner.queue.begin(), cleaner.queue.end(), std::less<>());
    cleaner.compactor.forget_removed_logs();
  }
}

void LogMaintenance::start_pass(Cleaner& cleaner, Instant now, Timestamp wall) {
  if (held_.contains(cleaner.queue.back().number)) {
    has_skipped_held_log_ = true;
  } else if (Replica* replica = table_.find(cleaner.queue.back().number); replica != nullptr && replica->ready()) {
    // The rounds of retention may always meet a busy log while it replaces segments, and then release none.
    if (replica->log().settings().deletes) enforce_retention(*replica, now, wall);
    if (!cleaner.compactor.compact({replica->partition(), replica->high_watermark(), unsent_start_of(*replica)}, wall,
                                   now))
      return;
    cleaner.has_worked |= cleaner.compactor.compacting();
  }
  cleaner.queue.pop_back();
}

void LogMaintenance::release_compaction(LogNumber log, Instant now) {
  held_.erase(held_.find(log));
  if (std::exchange(has_skipped_held_log_, false)) next_search_ = std::min(next_search_, now);
}

LogMaintenance::CompactionStats LogMaintenance::compaction_stats() const {
  CompactionStats stats;
  for (const Cleaner& cleaner : cleaners_) {
    cleaner.compactor.count_backlog(stats.backlog);
    stats.passes_count += cleaner.compactor.passes_count();
    stats.failed_passes_count += cleaner.compactor.failed_passes_count();
  }
  return stats;
}

bool LogMaintenance::completed(JobId id, Job& result, Instant now) {
  return std::ranges::any_of(cleaners_, [&](Cleaner& cleaner) { return cleaner.compactor.completed(id, result, now); });
}

void LogMaintenance::stop() {
  stopping_ = true;
  for (Cleaner& cleaner : cleaners_) cleaner.compactor.stop();
}

// --- Idle logs

void LogMaintenance::unload_idle_logs(Instant now, Timestamp wall) {
  if (now < next_idle_scan_) return;
  next_idle_scan_ = now + kStep;
  size_t count = 0;
  size_t begun = 0;
  const auto visit = [&](Log& log) {
    if (is_idle(log, now, wall)) {
      if (log.unload(now)) {
        table_.destroy(log.number());
      } else if (log.has_running_jobs()) {
        ++begun;
      }
    }
    return ++count < kIdleScanLogsMax && begun < kIdleScanFlushesMax;
  };
  for (; idle_scan_.directory < logs_.directories().size(); idle_scan_ = {.directory = idle_scan_.directory + 1}) {
    if (!logs_.directories()[idle_scan_.directory].logs->visit_from(idle_scan_.after, visit)) return;
  }
  idle_scan_ = {};
  // Many logs are scanned less often, so that an idle node stays idle.
  const Duration interval = std::max(kIdleScanInterval, kIdleScanTimePerReplica * std::ssize(table_.all()));
  next_idle_scan_ = now + std::min(interval, Duration::from_ms(node_.get(settings::kLogIdleMs)));
}

// A log without a replica is idle. The metadata log never is, because it belongs to no topic.
bool LogMaintenance::is_idle(const Log& log, Instant now, Timestamp wall) {
  if (log.state() != LogState::ready) return false;
  const Replica* replica = table_.find(log.number());
  if ((replica != nullptr && (replica->has_other_replicas() || replica->is_tiered())) ||
      applier_.image().find_topic(log.topic_id()) == nullptr)
    return false;
  if (replica == nullptr) return true;
  if (replica->has_state_machine() || applier_.leaderless().contains({replica->topic_id(), log.partition().partition}))
    return false;
  const std::optional<Instant> last_used = table_.last_used(*replica);
  if (last_used.has_value() && now - *last_used < Duration::from_ms(node_.get(settings::kLogIdleMs))) return false;
  // A log that retention or compaction will work on soon stays in memory.
  return std::ranges::count(loading_, log.partition()) == 0 &&
         !compactor_of(log).find_dirty(log, replica->high_watermark(), wall, now).has_value();
}

}  // namespace ottla
