#include "core/log/log_directory.h"

#include <algorithm>
#include <utility>

#include "core/io/whole_file.h"
#include "core/log/directory_jobs.h"
#include "core/log/files/checkpoints.h"
#include "core/log/files/segment_files.h"
#include "core/log/sync/seal_job.h"
#include "core/model/limits.h"

namespace ottla {

namespace {

constexpr Duration kUnlinkRetryDelay = Duration::from_s(10);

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

// The partition directory is renamed first. After a crash it is either the whole partition or one to be deleted, and
// never a part of a partition.
LogResult<> LogDirectory::remove(const TopicPartition& partition) {
  const std::string renamed = deleted_directory_name(partition, Uuid::random(entropy_));
  OTTLA_TRY_DONE(detach(partition, renamed));
  jobs_.start(std::make_unique<DeleteDirectoryJob>(disk, renamed));
  return {};
}

LogResult<std::string> LogDirectory::mark_stray(const TopicPartition& partition) {
  std::string stray = stray_directory_name(partition, Uuid::random(entropy_));
  OTTLA_TRY_DONE(detach(partition, stray));
  return stray;
}

LogResult<> LogDirectory::detach(const TopicPartition& partition, const std::string& directory) {
  const auto found = logs_.find(partition);
  OTTLA_ASSERT(found != logs_.end());
  if (const auto renamed = disk.rename(partition.text(), directory); !renamed.ok()) {
    return Failure(LogError(renamed.error()));
  }
  for (const JobId id : log_jobs_.sorted_keys()) {
    if (*log_jobs_.find(id) == found->second->number()) orphaned_jobs_[partition].push_back(id);
  }
  if (found->second->checkpointed_recovery_point() > Offset(0)) {
    removed_logs_[partition] = {.topic_id = found->second->topic_id(), .checkpoint = last_checkpoint_};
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
  if (now >= next_unlink_) delete_due_segments();
  if (now < next_checkpoint_) return;
  next_checkpoint_ = now + options_.checkpoint_interval;
  for (const auto& [partition, log] : logs_) {
    if (log->state() != LogState::ready) continue;
    log->seal(now, false);
    if (!log->dirty() && log->log_end() == log->synced_end()) log->trim_memory();
  }
  // Lazy logs never request a sync, so they are synced here.
  lazy_due_ = true;
  sync_due();
  write_checkpoints();
  low_on_disk_space = false;
}

Instant LogDirectory::next_deadline() const {
  if (stopping()) return Instant::never();
  const Instant next = std::min({next_checkpoint_, next_unlink_, flushes_.next_deadline()});
  // Closed segments that are due already wait for the round that runs. Its end has a turn of its own.
  return closed_.empty() || closed_due_ <= now_ ? next : std::min(next, closed_due_);
}

void LogDirectory::delete_due_segments() {
  next_unlink_ = Instant::never();
  std::sort(deletions_.begin(), deletions_.end());
  deletions_.erase(std::unique(deletions_.begin(), deletions_.end()), deletions_.end());
  std::erase_if(deletions_, [&](LogNumber number) {
    Log* log = find(number);
    if (log == nullptr || log->pending_deletion_count() == 0) return true;
    if (log->state() == LogState::quarantined || log->state() == LogState::offline) return true;
    if (log->unlink_due() <= now_) log->seal(now_, false);
    // The next check shows whether the seal could begin and has succeeded.
    next_unlink_ = std::min(next_unlink_, std::max(log->unlink_due(), now_ + kUnlinkRetryDelay));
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
    start_lazy_round(lazy_, Log::SyncScope::all);
  } else if (!flush_now_.empty()) {
    start_lazy_round(flush_now_, Log::SyncScope::all);
  } else if (!closed_.empty() && now_ >= closed_due_) {
    start_lazy_round(closed_, Log::SyncScope::closed);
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

bool LogDirectory::should_sync_all(const std::vector<SyncItem>& items) const {
  size_t file_count = 0;
  for (const SyncItem& item : items) {
    if (item.all) return true;
    file_count += item.files.size();
  }
  return file_count >= options_.sync_all_above;
}

void LogDirectory::start_persisted_round() {
  std::vector<SyncItem> items = take_items({{&dirty_, Log::SyncScope::all}, {&names_, Log::SyncScope::names}});
  if (items.empty()) return;
  round_started_at_ = now_;
  if (should_sync_all(items)) {
    round_.push_back(jobs_.start(std::make_unique<SyncJob>(disk, std::move(items), true)));
    return;
  }
  const size_t job_count = std::min(options_.sync_jobs_max, items.size());
  std::vector<std::vector<SyncItem>> parts(job_count);
  for (size_t index = 0; index < items.size(); ++index) parts[index % job_count].push_back(std::move(items[index]));
  for (auto& part : parts) round_.push_back(jobs_.start(std::make_unique<SyncJob>(disk, std::move(part), false)));
}

void LogDirectory::start_lazy_round(std::vector<LogNumber>& logs, Log::SyncScope what) {
  std::vector<SyncItem> items = take_items({{&logs, what}});
  if (items.empty()) return;
  const bool all = should_sync_all(items);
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
    if (round_.empty()) round_time_ = now_ - round_started_at_;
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
    const auto& job = finished<ReplaceFilesJob>(*result);
    if (job.error().has_value()) sink.warn("cannot write the checkpoints", {{"error", describe(*job.error(), "")}});
    if (job.error().has_value() && *job.error() == IoError::no_space) on_disk_full();
    checkpoints_done(!job.error().has_value());
  } else if (const LogNumber* owner = log_jobs_.find(id); owner != nullptr) {
    Log* log = find(*owner);
    job_ended(id);
    if (log != nullptr) log->completed(id, *result);
  } else if (result->name() == DeleteDirectoryJob::kName) {
    const auto& job = finished<DeleteDirectoryJob>(*result);
    if (job.error().has_value())
      sink.warn("cannot delete a partition directory", {{"error", describe(*job.error(), job.directory())}});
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

std::vector<LogChangeEvent> LogDirectory::take_change_events() {
  std::sort(changed_.begin(), changed_.end());
  changed_.erase(std::unique(changed_.begin(), changed_.end()), changed_.end());
  std::vector<LogChangeEvent> notices;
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

void LogDirectory::on_deletion_scheduled(Log& log, Instant due) {
  next_unlink_ = std::min(next_unlink_, due);
  if (log.pending_deletion_count() == 1) deletions_.push_back(log.number());
}

void LogDirectory::on_disk_full() {
  if (std::exchange(low_on_disk_space, true)) return;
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

// --- Startup, checkpoints and shutdown

namespace {

// Reads a whole file. None when it is missing, too large or shorter than it should be; only a failing disk is an error.
IoResult<std::optional<Bytes>> read_if_readable(Disk& disk, std::string_view path) {
  auto bytes = read_whole_file(disk, path, limits::kCheckpointFileSizeMax);
  if (bytes.ok()) return std::optional<Bytes>(std::move(*bytes));
  const IoError error = bytes.error();
  if (error == IoError::not_found || error == IoError::too_large || error == IoError::short_read) {
    return std::optional<Bytes>();
  }
  return Failure(error);
}

}  // namespace

IoResult<std::unique_ptr<LogDirectory>> LogDirectory::start(Disk& disk, Jobs& jobs, LogSink& sink, Marks& marks,
                                                            Entropy& entropy, Options options, Instant now) {
  auto directory =
      std::unique_ptr<LogDirectory>(new LogDirectory(disk, jobs, sink, marks, entropy, std::move(options)));
  OTTLA_TRY(directory->lock_, disk.lock());
  directory->now_ = now;
  directory->next_checkpoint_ = now + directory->options_.checkpoint_interval;
  directory->next_expiry_ = now + directory->options_.expiry_interval;
  Origins origins;
  OTTLA_TRY_DONE(directory->remove_stale_files_after_kafka());
  OTTLA_TRY_DONE(directory->read_checkpoints(origins));
  OTTLA_TRY_DONE(directory->add_dormant(origins));
  OTTLA_TRY_DONE(directory->remove_clean_shutdown_file());
  return directory;
}

// Kafka appends, compacts and deletes without updating Ottla's own files. Recovery would report its changes as damage,
// or mistake the gaps that its compaction leaves for the end of a log. So they are removed, and Kafka's checkpoints
// count. Kafka's file is removed last: a crash in between repeats all this. Kafka does not need it, and works the high
// watermarks out again.
IoResult<> LogDirectory::remove_stale_files_after_kafka() {
  if (!disk.status(kHighWatermarkFile).ok()) return {};
  OTTLA_TRY(const auto entries, disk.list(""));
  for (const DirectoryEntry& entry : entries) {
    const std::string side_file = entry.name + "/" + std::string(kSideFile);
    if (!entry.is_directory || !disk.status(side_file).ok()) continue;
    OTTLA_TRY_DONE(disk.unlink(side_file));
    OTTLA_TRY_DONE(disk.sync_directory(entry.name));
  }
  OTTLA_TRY_DONE(unlink_if_exists(disk, std::string(kDirectoryCheckpointFile)));
  OTTLA_TRY_DONE(disk.sync_directory(""));
  OTTLA_TRY_DONE(disk.unlink(kHighWatermarkFile));
  sink.info("Apache Kafka has used this data directory, so each log is read in full at its first use",
            {{"directory", disk.name()}});
  return disk.sync_directory("");
}

IoResult<> LogDirectory::read_checkpoints(Origins& origins) {
  const bool stopped_clean = disk.status(kCleanShutdownFile).ok();
  OTTLA_TRY(const auto bytes, read_if_readable(disk, kDirectoryCheckpointFile));
  if (bytes.has_value()) {
    auto checkpoint = decode_directory_checkpoint(*bytes);
    if (checkpoint.ok()) {
      started_clean_ = stopped_clean && checkpoint->clean;
      for (PartitionCheckpoint& one : checkpoint->partitions) {
        CheckpointedLogState origin{.partition = one.partition,
                                    .topic_id = one.topic_id,
                                    .log_start = one.log_start,
                                    .recovery_point = one.recovery_point,
                                    .high_watermark = one.high_watermark,
                                    .exact = std::nullopt};
        // A partition that had failed at the shutdown has no exact end.
        if (one.recovery_point == one.log_end) {
          if (started_clean_) {
            origin.exact = one;
          } else if (one.active_size > 0) {
            origin.synced = SyncedPosition{.base = one.active_base, .size = one.active_size};
          }
        }
        origins.emplace(std::move(one.partition), std::move(origin));
      }
      return {};
    }
    marks.hit(Mark::checkpoint_damaged);
    sink.warn("ignoring a damaged checkpoint",
              {{"file", kDirectoryCheckpointFile}, {"flaw", text(checkpoint.error())}});
  } else {
    marks.hit(Mark::checkpoint_missing);
  }
  // Without our own checkpoint, Kafka's are used. They hold less, but can be trusted as much. Without either, every log
  // is read from its beginning.
  OTTLA_TRY_DONE(read_offsets(kRecoveryPointFile, &CheckpointedLogState::recovery_point, origins));
  return read_offsets(kLogStartFile, &CheckpointedLogState::log_start, origins);
}

IoResult<> LogDirectory::read_offsets(std::string_view file, Offset CheckpointedLogState::*field, Origins& origins) {
  OTTLA_TRY(const auto bytes, read_if_readable(disk, file));
  if (!bytes.has_value()) {
    marks.hit(Mark::checkpoint_missing);
    return {};
  }
  const auto lines = decode_offset_checkpoint(*bytes);
  if (!lines.ok()) {
    marks.hit(Mark::checkpoint_damaged);
    sink.warn("ignoring a damaged checkpoint", {{"file", file}, {"flaw", text(lines.error())}});
    return {};
  }
  for (const OffsetCheckpointLine& line : *lines) {
    CheckpointedLogState& origin = origins[line.partition];
    origin.partition = line.partition;
    origin.*field = line.offset;
  }
  return {};
}

// Lists the data directory once to find the partitions. No directory is opened.
IoResult<> LogDirectory::add_dormant(Origins& origins) {
  OTTLA_TRY(const auto entries, disk.list(""));
  for (const DirectoryEntry& entry : entries) {
    if (!entry.is_directory) continue;
    if (is_deleted_directory(entry.name)) {
      jobs_.start(std::make_unique<DeleteDirectoryJob>(disk, entry.name));
      continue;
    }
    auto partition = parse_partition_directory(entry.name);
    if (!partition.has_value() || partition->text() != entry.name) continue;
    CheckpointedLogState origin{.partition = *partition,
                                .topic_id = {},
                                .log_start = Offset(0),
                                .recovery_point = Offset(0),
                                .exact = std::nullopt};
    if (const auto known = origins.find(*partition); known != origins.end()) {
      origin = std::move(known->second);
      origins.erase(known);
    }
    auto log = std::make_unique<Log>(*this, next_number(), std::move(origin), options_.settings);
    by_number_[log->number()] = log.get();
    logs_.emplace(std::move(*partition), std::move(log));
  }
  for (const auto& [partition, origin] : origins) {
    sink.warn("a partition directory is missing", {{"partition", partition.text()}});
    removed_logs_[partition] = {.topic_id = origin.topic_id, .checkpoint = last_checkpoint_};
  }
  return {};
}

// From here on, a crash counts as an unclean shutdown.
IoResult<> LogDirectory::remove_clean_shutdown_file() {
  const auto gone = disk.unlink(kCleanShutdownFile);
  if (!gone.ok()) {
    if (gone.error() != IoError::not_found) return gone;
    return {};
  }
  return disk.sync_directory("");
}

void LogDirectory::lower_recovery_point(Log& log) {
  // A checkpoint job that runs now may have begun before the truncation was planned. The next one has not.
  awaiting_next_checkpoint_.push_back(log.number());
  write_checkpoints();
}

void LogDirectory::write_checkpoints() {
  if (checkpoint_job_.has_value()) {
    checkpoint_again_ = true;
    return;
  }
  start_checkpoint_job(false);
}

void LogDirectory::start_checkpoint_job(bool clean) {
  DirectoryCheckpoint checkpoint{.clean = clean, .partitions = {}};
  std::vector<OffsetCheckpointLine> recovery_points;
  std::vector<OffsetCheckpointLine> log_starts;
  checkpointing_.clear();
  for (const auto& [partition, log] : logs_) {
    PartitionCheckpoint one = log->checkpoint();
    recovery_points.push_back({partition, one.recovery_point});
    log_starts.push_back({partition, one.log_start});
    checkpointing_.emplace_back(log->number(), one.recovery_point);
    log->checkpointed(std::max(one.recovery_point, log->checkpointed_recovery_point()));
    checkpoint.partitions.push_back(std::move(one));
  }
  std::vector<std::pair<std::string, Bytes>> written;
  BytesBuffer bytes;
  // Our file goes first. It knows topics by their ids; Kafka's files do not, and are read only if ours is missing.
  encode_directory_checkpoint(checkpoint, bytes);
  written.emplace_back(kDirectoryCheckpointFile, bytes.freeze());
  encode_offset_checkpoint(recovery_points, bytes);
  written.emplace_back(kRecoveryPointFile, bytes.freeze());
  encode_offset_checkpoint(log_starts, bytes);
  written.emplace_back(kLogStartFile, bytes.freeze());
  if (clean) {
    encode_clean_shutdown(-1, bytes);
    written.emplace_back(kCleanShutdownFile, bytes.freeze());
  }
  std::swap(awaiting_checkpoint_, awaiting_next_checkpoint_);
  ++last_checkpoint_;
  checkpoint_job_ = jobs_.start(std::make_unique<ReplaceFilesJob>(disk, std::move(written)));
}

void LogDirectory::checkpoints_done(bool succeeded) {
  const std::vector<LogNumber> lowered = std::exchange(awaiting_checkpoint_, {});
  if (!succeeded) {
    // Some of the files may be new. A truncation waits until all of them are.
    for (const LogNumber number : lowered) awaiting_next_checkpoint_.push_back(number);
    if (!awaiting_next_checkpoint_.empty()) next_checkpoint_ = std::min(next_checkpoint_, now_ + kRetryDelay);
    checkpointing_.clear();
    if (shutdown_phase_ == ShutdownPhase::checkpointing)
      shutdown_phase_ = ShutdownPhase::stopped;  // the next startup takes longer
    return;
  }
  std::erase_if(removed_logs_, [&](const auto& one) { return one.second.checkpoint < last_checkpoint_; });
  for (const auto& [number, recovery_point] : checkpointing_) {
    if (Log* log = find(number); log != nullptr) log->checkpointed(recovery_point);
  }
  for (const LogNumber number : lowered) {
    if (Log* log = find(number); log != nullptr) log->recovery_point_lowered();
  }
  if (shutdown_phase_ == ShutdownPhase::checkpointing) {
    shutdown_phase_ = ShutdownPhase::stopped;
    return;
  }
  if (std::exchange(checkpoint_again_, false) || !awaiting_next_checkpoint_.empty()) start_checkpoint_job(false);
}

bool LogDirectory::is_in_checkpoint(const TopicPartition& partition, const TopicId& topic_id) const {
  const auto found = removed_logs_.find(partition);
  return found != removed_logs_.end() && found->second.topic_id == topic_id;
}

void LogDirectory::stop() {
  if (stopping()) return;
  shutdown_phase_ = ShutdownPhase::waiting;
  closing = true;
  advance_shutdown();
}

void LogDirectory::seal_all() {
  std::vector<SealAllJob::Seal> seals;
  for (const auto& [partition, log] : logs_) {
    if (auto job = log->make_seal(now_, true)) seals.push_back({log->number(), std::move(job)});
  }
  if (seals.size() * SealJob::kSyncCount < options_.sync_all_above) {
    for (SealAllJob::Seal& seal : seals) find(seal.log)->on_seal_started(start(seal.log, std::move(seal.job)));
    return;
  }
  std::vector<LogNumber> logs;
  for (const SealAllJob::Seal& seal : seals) logs.push_back(seal.log);
  seal_all_job_ = jobs_.start(std::make_unique<SealAllJob>(disk, std::move(seals)));
  for (const LogNumber number : logs) find(number)->on_seal_started(*seal_all_job_);
}

// Each step waits for the one before: a log is synced before it is sealed, and sealed before it is checkpointed.
void LogDirectory::advance_shutdown() {
  const auto any_waits = [&] {
    return std::any_of(logs_.begin(), logs_.end(), [](const auto& one) { return one.second->has_running_jobs(); });
  };
  if (shutdown_phase_ == ShutdownPhase::waiting) {
    if (syncing() || checkpoint_job_.has_value() || any_waits()) return;
    shutdown_phase_ = ShutdownPhase::syncing;
    sync();
  }
  if (shutdown_phase_ == ShutdownPhase::syncing) {
    if (syncing() || any_waits()) return;
    if (!dirty_.empty() || !lazy_.empty() || !names_.empty()) {
      // A sync failed, and its batches were written again to a new file.
      sync();
      if (syncing()) return;
    }
    shutdown_phase_ = ShutdownPhase::sealing;
    seal_all();
  }
  if (shutdown_phase_ == ShutdownPhase::sealing) {
    if (any_waits()) return;
    shutdown_phase_ = ShutdownPhase::checkpointing;
    start_checkpoint_job(true);
  }
}

}  // namespace ottla
