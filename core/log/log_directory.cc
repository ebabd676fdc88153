#include "core/log/log_directory.h"

#include <algorithm>
#include <utility>

#include "core/log/directory_jobs.h"
#include "core/log/seal_job.h"

namespace ottla {

namespace {

constexpr Duration kUnlinkAgainAfter = Duration::from_s(10);

}  // namespace

LogDirectory::LogDirectory(Disk& data_disk, Jobs& jobs, LogSink& log_sink, Marks& coverage, Entropy& entropy,
                           Options options)
    : LogHost(data_disk, log_sink, coverage, options.files_open_max),
      jobs_(jobs),
      entropy_(entropy),
      options_(std::move(options)),
      next_number_(options_.first_number.value()) {}

LogDirectory::~LogDirectory() = default;

Log* LogDirectory::find(const TopicPartition& partition) {
  const auto found = logs_.find(partition);
  return found == logs_.end() ? nullptr : found->second.get();
}

Log* LogDirectory::find(LogNumber number) {
  Log** found = by_number_.find(number);
  return found == nullptr ? nullptr : *found;
}

Log* LogDirectory::next_after(const TopicPartition& partition) {
  const auto next = logs_.upper_bound(partition);
  return next == logs_.end() ? nullptr : next->second.get();
}

std::vector<TopicPartition> LogDirectory::partitions() const {
  std::vector<TopicPartition> all;
  all.reserve(logs_.size());
  for (const auto& [partition, log] : logs_) all.push_back(partition);
  return all;
}

LogResult<Log*> LogDirectory::create(const TopicPartition& partition, const TopicId& topic_id, LogSettingsPtr settings,
                                     Offset start) {
  OTTLA_ASSERT(find(partition) == nullptr && !stopping());
  if (orphaned_jobs_.contains(partition)) return Failure(LogError::not_ready);
  if (is_in_checkpoint(partition, topic_id)) {
    write_checkpoints();
    return Failure(LogError::not_ready);
  }
  OTTLA_TRY(auto log, Log::create(*this, next_number(), partition, topic_id, std::move(settings), start));
  Log* created = log.get();
  by_number_[created->number()] = created;
  logs_.emplace(partition, std::move(log));
  return created;
}

// The folder is renamed first. After a crash it is either the whole partition or one to be deleted, and never a part of
// a partition.
LogResult<> LogDirectory::remove(const TopicPartition& partition) {
  const std::string doomed = deleted_folder_name(partition, Uuid::random(entropy_));
  OTTLA_TRY_DONE(detach(partition, doomed));
  jobs_.start(std::make_unique<DeleteFolder>(disk, doomed));
  return {};
}

LogResult<std::string> LogDirectory::mark_stray(const TopicPartition& partition) {
  std::string aside = stray_folder_name(partition, Uuid::random(entropy_));
  OTTLA_TRY_DONE(detach(partition, aside));
  return aside;
}

LogResult<> LogDirectory::detach(const TopicPartition& partition, const std::string& folder) {
  const auto found = logs_.find(partition);
  OTTLA_ASSERT(found != logs_.end());
  if (const auto renamed = disk.rename(partition.text(), folder); !renamed.ok()) {
    return Failure(LogError(renamed.error()));
  }
  for (const JobId id : log_jobs_.sorted_keys()) {
    if (*log_jobs_.find(id) == found->second->number()) orphaned_jobs_[partition].push_back(id);
  }
  if (found->second->checkpointed_recovery_point() > Offset(0)) {
    gone_[partition] = {.topic_id = found->second->topic_id(), .checkpoint = last_checkpoint_};
  }
  by_number_.erase(found->second->number());
  logs_.erase(found);
  return {};
}

void LogDirectory::tick(Instant now, Timestamp wall) {
  now_ = now;
  if (stopping()) return;
  if (now >= next_expiry_) {
    next_expiry_ = now + options_.expiry_interval;
    for (const auto& [partition, log] : logs_) log->expire_producers(wall);
  }
  if (now >= next_unlink_) unlink_what_is_due();
  if (now < next_checkpoint_) return;
  next_checkpoint_ = now + options_.checkpoint_interval;
  for (const auto& [partition, log] : logs_) {
    if (log->state() != LogState::ready) continue;
    log->seal(now, false);
    if (!log->dirty() && log->log_end() == log->synced_end()) log->rest();
  }
  // Lazy logs never ask for a sync, so they are synced here.
  lazy_due_ = true;
  sync_due();
  write_checkpoints();
  short_of_space = false;
}

Instant LogDirectory::next_deadline() const {
  if (stopping()) return Instant::never();
  const Instant next = std::min({next_checkpoint_, next_unlink_, flushes_.next_deadline()});
  // Closed segments that are due already wait for the round that runs. Its end has a turn of its own.
  return closed_.empty() || closed_due_ <= now_ ? next : std::min(next, closed_due_);
}

void LogDirectory::unlink_what_is_due() {
  next_unlink_ = Instant::never();
  std::sort(deletions_.begin(), deletions_.end());
  deletions_.erase(std::unique(deletions_.begin(), deletions_.end()), deletions_.end());
  std::erase_if(deletions_, [&](LogNumber number) {
    Log* log = find(number);
    if (log == nullptr || log->pending_deletion_count() == 0) return true;
    if (log->state() == LogState::quarantined || log->state() == LogState::offline) return true;
    if (log->unlink_due() <= now_) log->seal(now_, false);
    // The next look shows whether the seal could begin and has succeeded.
    next_unlink_ = std::min(next_unlink_, std::max(log->unlink_due(), now_ + kUnlinkAgainAfter));
    return false;
  });
}

void LogDirectory::sync() {
  lazy_due_ = true;
  sync_due();
}

void LogDirectory::sync_due() {
  if (round_.empty()) start_persisted_round();
  flushes_.take_due(flush_now_, now_, [this](LogNumber number) { return find(number); });
  if (lazy_round_.has_value()) return;
  lazy_due_ |= files.pinned_count() > options_.unsynced_files_max;
  if (lazy_due_) {
    lazy_due_ = false;
    closed_.clear();
    start_lazy_round(lazy_, Log::SyncWhat::all);
  } else if (!flush_now_.empty()) {
    start_lazy_round(flush_now_, Log::SyncWhat::all);
  } else if (!closed_.empty() && now_ >= closed_due_) {
    start_lazy_round(closed_, Log::SyncWhat::closed);
  }
}

// A log is in one round at a time. While another round has it, it stays in the queue.
std::vector<SyncItem> LogDirectory::take_items(std::initializer_list<Syncing> queues) {
  std::vector<SyncItem> items;
  for (const auto& [queue, what] : queues) {
    std::vector<LogNumber> later;
    for (const LogNumber number : *queue) {
      Log* log = find(number);
      if (log == nullptr || log->state() != LogState::ready || !log->has_unsynced(what)) continue;
      if (log->syncing()) {
        if (later.empty() || later.back() != number) later.push_back(number);
      } else {
        items.push_back(log->sync_item(what));
      }
    }
    *queue = std::move(later);
  }
  return items;
}

bool LogDirectory::wants_sync_all(const std::vector<SyncItem>& items) const {
  size_t file_count = 0;
  for (const SyncItem& item : items) {
    if (item.all) return true;
    file_count += item.files.size();
  }
  return file_count >= options_.sync_all_above;
}

void LogDirectory::start_persisted_round() {
  std::vector<SyncItem> items = take_items({{&dirty_, Log::SyncWhat::all}, {&names_, Log::SyncWhat::names}});
  if (items.empty()) return;
  round_began_ = now_;
  if (wants_sync_all(items)) {
    round_.push_back(jobs_.start(std::make_unique<SyncJob>(disk, std::move(items), true)));
    return;
  }
  const size_t job_count = std::min(options_.sync_jobs_max, items.size());
  std::vector<std::vector<SyncItem>> parts(job_count);
  for (size_t index = 0; index < items.size(); ++index) parts[index % job_count].push_back(std::move(items[index]));
  for (auto& part : parts) round_.push_back(jobs_.start(std::make_unique<SyncJob>(disk, std::move(part), false)));
}

void LogDirectory::start_lazy_round(std::vector<LogNumber>& logs, Log::SyncWhat what) {
  std::vector<SyncItem> items = take_items({{&logs, what}});
  if (items.empty()) return;
  const bool all = wants_sync_all(items);
  lazy_round_ = jobs_.start(std::make_unique<SyncJob>(disk, std::move(items), all));
}

void LogDirectory::sync_done(SyncJob& job) {
  for (size_t index = 0; index < job.items().size(); ++index) {
    Log* log = find(job.items()[index].log);
    if (log != nullptr) log->synced(job.items()[index], job.succeeded(index));
  }
}

bool LogDirectory::completed(JobId id, JobResult&& result) {
  bool ours = true;
  if (const auto part = std::find(round_.begin(), round_.end(), id); part != round_.end()) {
    round_.erase(part);
    if (round_.empty()) round_time_ = now_ - round_began_;
    sync_done(finished<SyncJob>(*result));
  } else if (lazy_round_ == id) {
    lazy_round_.reset();
    sync_done(finished<SyncJob>(*result));
  } else if (seal_all_job_ == id) {
    seal_all_job_.reset();
    for (const SealAllJob::Seal& seal : finished<SealAllJob>(*result).seals()) {
      if (Log* log = find(seal.log); log != nullptr) log->completed(id, *seal.job);
    }
  } else if (checkpoint_job_ == id) {
    checkpoint_job_.reset();
    const auto& job = finished<ReplaceFiles>(*result);
    if (job.error().has_value()) sink.warn("cannot write the checkpoints", {{"error", describe(*job.error(), "")}});
    if (job.error().has_value() && *job.error() == IoError::no_space) ran_out_of_space();
    checkpoints_done(!job.error().has_value());
  } else if (const LogNumber* owner = log_jobs_.find(id); owner != nullptr) {
    Log* log = find(*owner);
    job_ended(id);
    if (log != nullptr) log->completed(id, *result);
  } else if (result->name() == DeleteFolder::kName) {
    const auto& job = finished<DeleteFolder>(*result);
    if (job.error().has_value())
      sink.warn("cannot delete a partition's folder", {{"error", describe(*job.error(), job.folder())}});
  } else {
    ours = false;
  }
  if (stopping()) advance_shutdown();
  return ours;
}

void LogDirectory::job_ended(JobId id) {
  log_jobs_.erase(id);
  for (auto left = orphaned_jobs_.begin(); left != orphaned_jobs_.end();) {
    std::erase(left->second, id);
    left = left->second.empty() ? orphaned_jobs_.erase(left) : std::next(left);
  }
}

std::vector<LogNotice> LogDirectory::take_notices() {
  std::sort(changed_.begin(), changed_.end());
  changed_.erase(std::unique(changed_.begin(), changed_.end()), changed_.end());
  std::vector<LogNotice> notices;
  notices.reserve(changed_.size());
  for (const LogNumber number : changed_) notices.push_back({number});
  changed_.clear();
  return notices;
}

JobId LogDirectory::start(LogNumber log, std::unique_ptr<Job> job) {
  const JobId id = jobs_.start(std::move(job));
  log_jobs_[id] = log;
  return id;
}

void LogDirectory::on_new_segment(Log& log) {
  if (log.settings().persisted) return dirty_.push_back(log.number());
  names_.push_back(log.number());
  if (log.segment_count() < 2) return;
  if (closed_.empty()) closed_due_ = now_ + options_.closed_sync_delay;
  if (closed_.empty() || closed_.back() != log.number()) closed_.push_back(log.number());
}

void LogDirectory::condemned(Log& log, Instant due) {
  next_unlink_ = std::min(next_unlink_, due);
  if (log.pending_deletion_count() == 1) deletions_.push_back(log.number());
}

void LogDirectory::ran_out_of_space() {
  if (std::exchange(short_of_space, true)) return;
  for (const auto& [partition, log] : logs_) {
    if (log->state() == LogState::ready) log->release_preallocation();
  }
}

void LogDirectory::on_dirty(Log& log) {
  if (log.settings().persisted) return dirty_.push_back(log.number());
  lazy_.push_back(log.number());
  flushes_.add(log, now_);
}

void LogDirectory::notify_changed(Log& log) {
  if (changed_.empty() || changed_.back() != log.number()) changed_.push_back(log.number());
}

}  // namespace ottla
