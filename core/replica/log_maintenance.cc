#include "core/replica/log_maintenance.h"

#include <algorithm>
#include <span>
#include <utility>

#include "core/cleanup/compaction_pass.h"
#include "core/cleanup/retention.h"
#include "core/model/settings_handles.h"
#include "core/replica/data_directories.h"

namespace ottla {

LogMaintenance::~LogMaintenance() = default;

void LogMaintenance::begin(Instant now) {
  const Compactor::Options options{.map_size_max =
                                       std::min(map_size_max_ / directories_.size(),
                                                static_cast<size_t>(node_.get(settings::kLogCleanerDedupeBufferSize)))};
  for (LogDirectory* directory : directories_) {
    compactors_.push_back(std::make_unique<Compactor>(*directory, jobs_, entropy_, options));
  }
  next_retention_ = now + std::min(initial_delay(), retention_interval());
  next_compaction_ = now + std::min(initial_delay(), compaction_interval());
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

void LogMaintenance::tick(ReplicaLookup& lookup, const Replicas& replicas, Instant now, Timestamp wall,
                          bool is_clock_trusted) {
  if (stopping_) return;
  if (now >= next_retention_) {
    if (!scan_.has_value()) scan_ = ScanPosition{};
    scan_logs(lookup, now, wall);
    next_retention_ = now + (scan_.has_value() ? kStep : retention_interval());
  }
  if (now >= next_compaction_) {
    next_compaction_ = now + (!is_clock_trusted || compact(replicas, now, wall) ? compaction_interval() : kStep);
  }
  for (const auto& compactor : compactors_) {
    if (compactor->compacting()) compactor->resume(node_.get(settings::kLogCleanerIoMaxBytesPerSecond), now);
  }
}

Instant LogMaintenance::next_deadline() const {
  if (stopping_) return Instant::never();
  Instant next = std::min(next_retention_, next_compaction_);
  for (const auto& compactor : compactors_) next = std::min(next, compactor->next_deadline());
  return next;
}

// Makes a step of the round. A log that has to be loaded first gets its turn when it is, and the round waits for it.
void LogMaintenance::scan_logs(ReplicaLookup& lookup, Instant now, Timestamp wall) {
  const auto waits = [&](const TopicPartition& partition) {
    Log* log = nullptr;
    for (LogDirectory* directory : directories_) {
      if (log == nullptr) log = directory->find(partition);
    }
    if (log == nullptr) return false;
    if (log->state() == LogState::loading) return true;
    if (Replica* replica = log->state() == LogState::ready ? lookup.replica_of(*log) : nullptr) {
      enforce_retention(*replica, now, wall);
    }
    return false;
  };
  std::erase_if(loading_, [&](const TopicPartition& partition) { return !waits(partition); });

  for (size_t count = 0; count < kLogsPerStepMax && loading_.size() < kLoadingMax;) {
    if (scan_->directory == directories_.size()) {
      if (loading_.empty()) scan_.reset();
      return;
    }
    Log* log = directories_[scan_->directory]->next_after(scan_->after);
    if (log == nullptr) {
      *scan_ = ScanPosition{.directory = scan_->directory + 1};
      continue;
    }
    scan_->after = log->partition();
    ++count;
    if (can_skip(*log, wall)) continue;
    Replica* replica = lookup.replica_of(*log);
    if (replica == nullptr) continue;
    if (log->state() == LogState::ready) {
      enforce_retention(*replica, now, wall);
    } else {
      loading_.push_back(log->partition());
    }
  }
}

bool LogMaintenance::can_skip(const Log& log, Timestamp wall) const {
  switch (log.state()) {
    case LogState::quarantined:
    case LogState::offline: return true;
    case LogState::loading: return false;
    case LogState::ready: return log.size() == 0;
    case LogState::dormant: break;
  }
  if (log.ends_known() && log.size() == 0) return true;
  return !needs_retention(log, wall) &&
         (!log.settings().compacts || compactors_[directory_of(log.number())]->is_compacted(log));
}

bool LogMaintenance::needs(const Log& log, Offset high_watermark, Timestamp wall) {
  if (std::find(loading_.begin(), loading_.end(), log.partition()) != loading_.end()) return true;
  return log.settings().compacts && compactors_[directory_of(log.number())]->needs_pass(log, high_watermark, wall);
}

bool LogMaintenance::enforce_retention(Replica& replica, Instant now, Timestamp wall) {
  LogDirectory& directory = *directories_[directory_of(replica.number())];
  const auto gone = replica.enforce_retention(wall, now, directory.marks);
  if (!gone.ok()) {
    directory.sink.warn("could not delete old segments",
                        {{"partition", replica.partition().text()}, {"reason", text(gone.error().code())}});
    return false;
  }
  if (*gone == 0) return true;
  directory.sink.info(
      "deleted old segments",
      {{"partition", replica.partition().text()}, {"segments", *gone}, {"log_start", replica.log_start().value()}});
  return true;
}

std::string_view LogMaintenance::catch_up(Replica& replica, Instant now, Timestamp wall) {
  if (replica.state() == ReplicaState::failed || replica.leader() == kNoBroker) return {};
  if (!replica.ready() || compactors_.empty()) return "the recovery";
  Log& log = replica.log();
  const auto is_aged = [&](Offset offset) { return offset < log.log_end() && log.added_age(offset) > Duration(); };
  log.expire_producers(wall);
  if (!is_aged(log.segment(0).base())) return {};

  Compactor& compactor = *compactors_[directory_of(log.number())];
  if (compactor.is_compacting(log)) return "the compaction";
  if (is_aged(log.log_end() - 1) && !log.roll().ok()) return "a new segment";
  // A segment is neither released nor compacted before it is synced.
  if (log.flushed_end() < log.active().base()) {
    if (!log.syncing()) log.request_flush();
    return "a sync";
  }
  // Aged records may be above the high watermark, and so may the marker of their transaction.
  const Offset stable = replica.last_stable_offset();
  const bool is_behind =
      is_aged(replica.high_watermark()) || (is_aged(stable) && stable < log.last_stable_offset(log.log_end()));
  const bool compacts = log.settings().compacts;
  if (is_behind && (compacts || replica.is_leader())) return "the high watermark";

  if (compacts && compactor.compacting()) return "the compactor";
  if (!enforce_retention(replica, now, wall)) return "the retention";
  // The check brings the log start and the high watermark to the followers without delay.
  (void)replica.request_leadership_check();
  const bool is_done = !compacts || compactor.catch_up(log, replica.high_watermark(), replica.read_from(), wall, now);
  return is_done ? "" : "the compaction";
}

bool LogMaintenance::compact(const Replicas& replicas, Instant now, Timestamp wall) {
  std::vector<std::vector<Compactor::Candidate>> candidates(directories_.size());
  const size_t first = next_candidate_ < replicas.size() ? next_candidate_ : 0;
  next_candidate_ = std::min(first + kCandidatesPerStepMax, replicas.size());
  for (const auto& replica : std::span(replicas).subspan(first, next_candidate_ - first)) {
    if (!replica->ready() || !replica->log().settings().compacts) continue;
    candidates[directory_of(replica->number())].push_back({.partition = replica->partition(),
                                                           .high_watermark = replica->high_watermark(),
                                                           .read_from = replica->read_from()});
  }
  for (size_t index = 0; index < directories_.size(); ++index) {
    if (candidates[index].empty()) continue;
    compactors_[index]->resume(node_.get(settings::kLogCleanerIoMaxBytesPerSecond),
                               now);  // sets the limit for a new pass
    compactors_[index]->tick(candidates[index], wall, now);
  }
  return next_candidate_ == replicas.size() || std::ranges::all_of(compactors_, &Compactor::compacting);
}

bool LogMaintenance::completed(JobId id, Job& result, Instant now) {
  return std::any_of(compactors_.begin(), compactors_.end(),
                     [&](const auto& compactor) { return compactor->completed(id, result, now); });
}

void LogMaintenance::stop() {
  if (std::exchange(stopping_, true)) return;
  for (const auto& compactor : compactors_) compactor->stop();
}

bool LogMaintenance::stopped() const {
  return stopping_ && std::none_of(compactors_.begin(), compactors_.end(),
                                   [](const auto& compactor) { return compactor->saving(); });
}

}  // namespace ottla
