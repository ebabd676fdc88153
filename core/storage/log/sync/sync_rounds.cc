#include "core/storage/log/sync/sync_rounds.h"

#include <algorithm>
#include <memory>

#include "core/storage/log/directory_jobs.h"

namespace ottla {

void SyncRounds::on_dirty(Log& log, Instant now) {
  if (log.is_metadata_log()) return metadata_.push_back(log.number());
  const bool is_persisted = log.settings().persisted;
  if (log.durability.enter_dirty_queue()) (is_persisted ? copied_ : lazy_).push_back(log.number());
  if (is_persisted) return;
  const Instant due = now + log.settings().flush_interval;
  if (due == Instant::never()) return;
  // If the log is listed, it was synced for another reason since.
  Instant& listed = flush_times_[log.number()];
  flushes_.erase({listed, log.number()});
  flushes_.emplace(listed = due, log.number());
}

void SyncRounds::on_segment_closed(const Log& log, Instant now) {
  if (closed_.empty()) closed_due_ = now + options_.closed_delay;
  if (closed_.empty() || closed_.back() != log.number()) closed_.push_back(log.number());
}

void SyncRounds::make_lazy_due() {
  background_.insert(background_.end(), lazy_.begin(), lazy_.end());
  lazy_.clear();
  closed_.clear();
}

void SyncRounds::make_copied_due() {
  background_.insert(background_.end(), copied_.begin(), copied_.end());
  copied_.clear();
}

size_t SyncRounds::start(Instant now) {
  while (!flushes_.empty() && flushes_.begin()->first <= now) {
    background_.push_back(flushes_.begin()->second);
    flush_times_.erase(flushes_.begin()->second);
    flushes_.erase(flushes_.begin());
  }
  const auto start_if_due = [&](Kind kind, Queue& queue, SyncScope scope) {
    return queue.empty() || !rounds_[kind].jobs.empty() ? 0 : start(kind, queue, scope, now);
  };
  size_t count = start_if_due(metadata, metadata_, SyncScope::all);
  count += start_frame(now);
  count += start_if_due(persisted, persisted_, SyncScope::all);
  count += start_if_due(background, background_, SyncScope::all);
  if (now >= closed_due_) count += start_if_due(background, closed_, SyncScope::closed);
  return count;
}

bool SyncRounds::should_copy(const LogDurability& log, int64_t size) const {
  if (size > host_.journal.copy_size_max() || !log.can_copy()) return false;
  return size <= options_.copy_size_max || log.would_sync_slowly();
}

size_t SyncRounds::start_frame(Instant now) {
  Journal& journal = host_.journal;
  if (journal.is_writing()) return 0;
  size_t count = 0;
  for (; !appended_.empty() && count < options_.logs_max; appended_.pop_front()) {
    Log* log = host_.find(appended_.front());
    if (log == nullptr) continue;
    LogDurability& durability = log->durability;
    // A log in a round of its own asks again when that has ended.
    if (durability.needs_round() && !durability.syncing_for_producers()) {
      const int64_t size = durability.unlisted_size();
      if (!should_copy(durability, size)) {
        persisted_.push_back(log->number());
        continue;
      }
      if (!journal.has_room(size)) break;  // this frame makes the file grow
      durability.copy_to_journal();
      ++count;
    }
    durability.leave_round_queue();
  }
  if (!journal.has_records() && journal.is_idle()) frame_priority_.reset();
  const bool is_wanted = journal.is_idle() && (is_frame_requested() || !appended_.empty());
  if (!is_wanted && now < journal.due()) return count;
  // A frame with copies must fit into its file, because their addresses are fixed.
  for (const bool has_copies = count > 0; count < 2 * options_.logs_max; ++count) {
    if (has_copies && !journal.has_room(0)) break;
    const std::optional<LogNumber> number = journal.take_deferred();
    if (!number.has_value()) break;
    if (Log* log = host_.find(*number)) log->durability.append_deferred_status();
  }
  const JobPriority priority = frame_priority_.value_or(JobPriority::sync);
  if (journal.is_idle()) frame_priority_.reset();
  frame_began_ = now;
  journal.write_frame(priority);
  return count;
}

size_t SyncRounds::start(Kind kind, Queue& queue, SyncScope scope, Instant now) {
  Round& round = rounds_[kind];
  std::vector<SyncItem> items;
  size_t file_count = 0;
  bool has_closed_files = false;
  std::optional<LogNumber> deferred;
  for (size_t left = queue.size(); left > 0 && items.size() < options_.logs_max; --left) {
    const LogNumber number = queue.front();
    queue.pop_front();
    Log* log = host_.find(number);
    if (log == nullptr) continue;
    LogDurability& durability = log->durability;
    const bool is_wanted = log->state() == LogState::ready && durability.has_unsynced(scope) &&
                           (kind != persisted || durability.needs_round());
    if (is_wanted && durability.syncing()) {
      // Another round has it, so it stays in the queue.
      if (std::exchange(deferred, number) != number) queue.push_back(number);
      continue;
    }
    if (kind == persisted) durability.leave_round_queue();
    if (&queue == &background_) durability.leave_dirty_queue();
    if (!is_wanted) continue;
    items.push_back(durability.begin_sync(scope, kind == background));
    file_count += items.back().files.size() + (items.back().directory_is_new ? 2 : 0);
    has_closed_files |= !items.back().closed.paths.empty();
  }
  const size_t count = items.size();
  if (count == 0) return 0;

  constexpr JobPriority kPriorities[] = {JobPriority::metadata, JobPriority::sync, JobPriority::background};
  const bool all =
      kind != metadata && (has_closed_files || (kind == background && file_count >= options_.sync_all_above));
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

std::optional<size_t> SyncRounds::completed(JobId id, JobResult& job, Instant now) {
  if (const std::optional<Journal::Completion> frame = host_.journal.completed(id, job)) {
    if (frame->error.has_value()) {
      ++host_.io_error_count;
      host_.marks.hit(Mark::frame_failed);
      if (*frame->error == IoError::no_space) host_.on_disk_full();
      request_frame(JobPriority::sync);
    }
    if (!frame->waiters.empty()) round_time_ = now - frame_began_;
    for (const JournalWaiter& waiter : frame->waiters) {
      if (Log* log = host_.find(waiter.log)) log->durability.on_frame_durable(waiter);
    }
    return frame->waiters.size();
  }
  for (size_t kind = 0; kind < kind_count; ++kind) {
    Round& round = rounds_[kind];
    if (std::erase(round.jobs, id) == 0) continue;
    if (round.jobs.empty() && kind != background) round_time_ = now - round.began;
    auto& done = finished<SyncJob>(*job);
    done.release_files();
    for (size_t index = 0; index < done.items().size(); ++index) {
      Log* log = host_.find(done.items()[index].log);
      if (log != nullptr) log->durability.end_sync(done.items()[index], done.succeeded(index));
    }
    return done.items().size();
  }
  return std::nullopt;
}

bool SyncRounds::running() const {
  return host_.journal.is_writing() ||
         std::ranges::any_of(rounds_, [](const Round& round) { return !round.jobs.empty(); });
}

Instant SyncRounds::oldest_began() const {
  Instant oldest = host_.journal.is_writing() ? frame_began_ : Instant::never();
  for (const Kind kind : {metadata, persisted}) {
    if (!rounds_[kind].jobs.empty()) oldest = std::min(oldest, rounds_[kind].began);
  }
  return oldest;
}

// What is due already waits for the round that runs. Its end has a turn of its own.
Instant SyncRounds::next_deadline(Instant now) const {
  const Instant next = std::min(host_.journal.due(), flushes_.empty() ? Instant::never() : flushes_.begin()->first);
  return closed_.empty() || closed_due_ <= now ? next : std::min(next, closed_due_);
}

}  // namespace ottla
