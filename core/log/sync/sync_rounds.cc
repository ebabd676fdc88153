#include "core/log/sync/sync_rounds.h"

#include <algorithm>
#include <memory>

#include "core/log/directory_jobs.h"

namespace ottla {

void SyncRounds::on_dirty(const Log& log, Instant now) {
  if (log.settings().persisted) return queue_of_persisted(log).push_back(log.number());
  lazy_.push_back(log.number());
  const Instant due = now + log.settings().flush_interval;
  if (due == Instant::never()) return;
  // If the log is listed, it was synced for another reason since.
  Instant& listed = flush_times_[log.number()];
  flushes_.erase({listed, log.number()});
  flushes_.emplace(listed = due, log.number());
}

// A new partition is not synced with the `persisted` logs, even if it is one: thousands may be created at once.
void SyncRounds::on_new_segment(const Log& log, Instant now) {
  const bool is_new_log = log.segment_count() < 2;
  if (log.settings().persisted && (!is_new_log || log.is_metadata_log()))
    return queue_of_persisted(log).push_back(log.number());
  names_.push_back(log.number());
  if (is_new_log) return;
  if (closed_.empty()) closed_due_ = now + options_.closed_delay;
  if (closed_.empty() || closed_.back() != log.number()) closed_.push_back(log.number());
}

void SyncRounds::make_all_due() {
  lazy_due_.insert(lazy_due_.end(), lazy_.begin(), lazy_.end());
  lazy_.clear();
  closed_.clear();
}

size_t SyncRounds::start(Instant now) {
  while (!flushes_.empty() && flushes_.begin()->first <= now) {
    lazy_due_.push_back(flushes_.begin()->second);
    flush_times_.erase(flushes_.begin()->second);
    flushes_.erase(flushes_.begin());
  }
  if (metadata_.empty() && persisted_.empty() && names_.empty() && lazy_due_.empty() && closed_.empty()) return 0;
  size_t count = start(metadata, metadata_, Log::SyncScope::all, now);
  count += start(persisted, persisted_, Log::SyncScope::all, now);
  count += start(names, names_, Log::SyncScope::names, now);
  count += start(lazy, lazy_due_, Log::SyncScope::all, now);
  if (now >= closed_due_) count += start(lazy, closed_, Log::SyncScope::closed, now);
  return count;
}

size_t SyncRounds::start(Kind kind, Queue& queue, Log::SyncScope scope, Instant now) {
  Round& round = rounds_[kind];
  if (queue.empty() || !round.jobs.empty()) return 0;
  std::vector<SyncItem> items;
  size_t file_count = 0;
  bool has_closed_files = false;
  std::optional<LogNumber> deferred;
  for (size_t left = queue.size(); left > 0 && items.size() < options_.logs_max; --left) {
    const LogNumber number = queue.front();
    queue.pop_front();
    Log* log = host_.find(number);
    if (log == nullptr || log->state() != LogState::ready || !log->has_unsynced(scope)) continue;
    if (log->syncing()) {
      // Another round has it, so it stays in the queue.
      if (std::exchange(deferred, number) != number) queue.push_back(number);
      continue;
    }
    items.push_back(log->sync_item(scope));
    file_count += items.back().files.size();
    has_closed_files |= !items.back().closed.paths.empty();
  }
  const size_t count = items.size();
  if (count == 0) return 0;

  constexpr JobPriority kPriorities[] = {JobPriority::metadata, JobPriority::sync, JobPriority::request,
                                         JobPriority::background};
  const bool all = kind != metadata && (has_closed_files || file_count >= options_.sync_all_above);
  const size_t job_count = kind == persisted && !all ? std::min(options_.jobs_max, count) : 1;
  const auto start_job = [&](std::vector<SyncItem> part) {
    round.jobs.push_back(jobs_.start(std::make_unique<SyncJob>(host_.disk, std::move(part), all, kPriorities[kind])));
  };
  round.began = now;
  if (job_count == 1) {
    start_job(std::move(items));
    return count;
  }
  for (size_t job = 0; job < job_count; ++job) {
    std::vector<SyncItem> part;
    for (size_t index = job; index < count; index += job_count) part.push_back(std::move(items[index]));
    start_job(std::move(part));
  }
  return count;
}

std::optional<size_t> SyncRounds::completed(JobId id, Job& job, Instant now) {
  for (size_t kind = 0; kind < kind_count; ++kind) {
    Round& round = rounds_[kind];
    if (std::erase(round.jobs, id) == 0) continue;
    if (round.jobs.empty() && kind <= persisted) round_time_ = now - round.began;
    auto& done = finished<SyncJob>(job);
    done.release_files();
    for (size_t index = 0; index < done.items().size(); ++index) {
      Log* log = host_.find(done.items()[index].log);
      if (log != nullptr) log->synced(done.items()[index], done.succeeded(index));
    }
    return done.items().size();
  }
  return std::nullopt;
}

bool SyncRounds::running() const {
  return std::ranges::any_of(rounds_, [](const Round& round) { return !round.jobs.empty(); });
}

// What is due already waits for the round that runs. Its end has a turn of its own.
Instant SyncRounds::next_deadline(Instant now) const {
  const Instant next = flushes_.empty() ? Instant::never() : flushes_.begin()->first;
  return closed_.empty() || closed_due_ <= now ? next : std::min(next, closed_due_);
}

}  // namespace ottla
