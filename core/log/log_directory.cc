#include "core/log/log_directory.h"

#include <algorithm>
#include <utility>

#include "core/base/endian.h"
#include "core/io/whole_file.h"
#include "core/log/directory_jobs.h"
#include "core/log/files/checkpoints.h"
#include "core/log/files/segment_files.h"
#include "core/log/load/load_job.h"
#include "core/log/salvage.h"
#include "core/log/sync/seal_job.h"
#include "core/model/limits.h"

namespace ottla {

namespace {

constexpr Duration kUnlinkRetryDelay = Duration::from_s(10);
constexpr size_t kRoundLogsMin = 64;  // a round may take so many logs, however short the turns are
// A truncation waits for the seal of its log, and so for all seals of that job.
constexpr size_t kSealsPerJobMax = 256;
constexpr size_t kSealJobsAtShutdown = 3;
constexpr size_t kDeletionsPerJobMax = 256;
constexpr size_t kLazyPinsMax = 256;
// Work, in the units of turn_budget.h.
constexpr int64_t kSealWork = 8;
constexpr size_t kIndexBytesPerWork = 1000;

}  // namespace

LogDirectory::LogDirectory(Disk& data_disk, Jobs& jobs, LogSink& log_sink, Marks& coverage, Entropy& entropy,
                           Options options)
    : LogHost(data_disk, log_sink, coverage, options.files_open_max),
      jobs_(jobs),
      entropy_(entropy),
      options_(std::move(options)),
      next_number_(options_.first_number.value()),
      logs_per_turn_(static_cast<size_t>(std::max<int64_t>(options_.turn_work_max / 2, 1))),
      rounds_(*this, jobs,
              {.logs_max = std::max(2 * logs_per_turn_, kRoundLogsMin),
               .jobs_max = options_.sync_jobs_max,
               .sync_all_above = options_.sync_all_above,
               .closed_delay = options_.closed_sync_delay}),
      loads_(*this, options_.loads_max) {
  sync_all_failures = disk.sync_all_failure_count();
}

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
  if (names_in_use_.contains(partition)) return Failure(LogError::not_ready);
  if (is_in_checkpoint(partition, topic_id)) {
    write_checkpoints();
    return Failure(LogError::not_ready);
  }
  auto log = Log::create(*this, next_number(), partition, topic_id, std::move(settings), start);
  if (!log.ok()) {
    ++io_error_count;
    return Failure(log.error());
  }
  Log* created = log->get();
  add(std::move(*log));
  return created;
}

void LogDirectory::add(std::unique_ptr<Log> log) {
  by_number_[log->number()] = log.get();
  const TopicPartition& partition = log->partition();
  logs_.emplace(partition, std::move(log));
  has_many_logs |= logs_.size() >= options_.many_logs_min;
}

// The partition directory is renamed first. After a crash it is either the whole partition or one to be deleted, and
// never a part of a partition.
LogResult<> LogDirectory::remove(const TopicPartition& partition) {
  const std::string renamed = deleted_directory_name(partition, Uuid::random(entropy_));
  OTTLA_TRY_DONE(detach(partition, renamed));
  to_delete_.push_back(renamed);
  start_deletion();
  return {};
}

void LogDirectory::start_deletion() {
  if (to_delete_.empty() || deletion_job_.has_value()) return;
  const auto end = to_delete_.begin() + static_cast<ptrdiff_t>(std::min(to_delete_.size(), kDeletionsPerJobMax));
  deletion_job_ = jobs_.start(std::make_unique<DeleteDirectoriesJob>(disk, std::vector(to_delete_.begin(), end)));
  to_delete_.erase(to_delete_.begin(), end);
}

LogResult<std::string> LogDirectory::mark_stray(const TopicPartition& partition) {
  std::string stray = stray_directory_name(partition, Uuid::random(entropy_));
  OTTLA_TRY_DONE(detach(partition, stray));
  return stray;
}

LogResult<> LogDirectory::set_aside_damaged(const TopicPartition& partition, const TopicId& topic_id) {
  std::string name = stray_directory_name(partition, topic_id);
  if (disk.status(name).ok()) return remove(partition);
  OTTLA_TRY_DONE(detach(partition, name));
  strays_.insert(std::move(name));
  return {};
}

std::optional<std::string> LogDirectory::find_damaged(const TopicPartition& partition, const TopicId& topic_id) const {
  if (strays_.empty()) return std::nullopt;
  std::string name = stray_directory_name(partition, topic_id);
  return strays_.contains(name) ? std::optional(std::move(name)) : std::nullopt;
}

std::optional<std::string> LogDirectory::keep_damaged(const TopicPartition& partition, const TopicId& topic_id,
                                                      LeaderEpoch epoch) {
  const std::optional<std::string> folder = find_damaged(partition, topic_id);
  if (!folder.has_value()) return std::nullopt;
  Uuid unique = topic_id;
  store_be(unique.bytes.data(), epoch.value());
  std::string kept = stray_directory_name(partition, unique);
  if (!disk.rename(*folder, kept).ok()) return std::nullopt;
  strays_.erase(*folder);
  strays_.insert(kept);
  return kept;
}

std::vector<std::string> LogDirectory::list_damaged(const TopicPartition& partition, const TopicId& topic_id) const {
  constexpr size_t kEpochDigits = 8;
  const std::string own = stray_directory_name(partition, topic_id);
  const size_t id_start = own.rfind('.') + 1;
  const std::string prefix = own.substr(0, id_start);
  std::vector<std::string> folders;
  for (auto at = strays_.lower_bound(prefix); at != strays_.end() && at->starts_with(prefix); ++at) {
    if (*at != own && at->ends_with(own.substr(id_start + kEpochDigits))) folders.push_back(*at);
  }
  if (strays_.contains(own)) folders.push_back(own);
  std::ranges::reverse(folders);
  return folders;
}

void LogDirectory::delete_damaged(const TopicPartition& partition, const TopicId& topic_id) {
  const std::optional<std::string> name = find_damaged(partition, topic_id);
  if (!name.has_value()) return;
  const std::string renamed = deleted_directory_name(partition, Uuid::random(entropy_));
  const auto done = disk.rename(*name, renamed);
  if (!done.ok() && done.error() != IoError::not_found)
    sink.warn("cannot delete a partition directory", {{"error", describe(done.error(), *name)}});
  strays_.erase(*name);
  if (!done.ok()) return;
  to_delete_.push_back(renamed);
  start_deletion();
}

void LogDirectory::reopen(const TopicPartition& partition) {
  const auto old = logs_.extract(partition);
  const Log& log = *old.mapped();
  OTTLA_ASSERT(log.state() == LogState::quarantined && !has_jobs(log));
  by_number_.erase(log.number());
  add(std::make_unique<Log>(*this, next_number(),
                            CheckpointedLogState{.partition = log.partition(),
                                                 .topic_id = log.topic_id(),
                                                 .log_start = log.log_start(),
                                                 .recovery_point = log.log_end(),
                                                 .high_watermark = log.last_high_watermark(),
                                                 .exact = std::nullopt},
                            options_.settings));
  is_start_synced = false;  // its first load has to sync what it finds
  write_checkpoints();
}

void LogDirectory::fail() {
  has_failed_ = closing = true;
  for (const auto& [partition, log] : logs_) log->fail_with_disk();
  seal_walk_.reset();
  expiry_walk_.reset();
  checkpoint_walk_.reset();
  to_seal_.clear();
  shutdown_phase_ = ShutdownPhase::stopped;
}

LogResult<> LogDirectory::detach(const TopicPartition& partition, const std::string& directory) {
  const auto found = logs_.find(partition);
  OTTLA_ASSERT(found != logs_.end());
  if (const auto renamed = disk.rename(partition.text(), directory); !renamed.ok()) {
    return Failure(LogError(renamed.error()));
  }
  if (Holders* holders = holders_.find(found->second->number())) {
    holders->removed = partition;
    names_in_use_.insert(partition);
  }
  if (found->second->checkpointed_recovery_point() > Offset(0)) {
    removed_logs_[partition] = {.topic_id = found->second->topic_id(), .checkpoint = last_checkpoint_};
  }
  by_number_.erase(found->second->number());
  logs_.erase(found);
  return {};
}

template <class Visit>
void LogDirectory::continue_walk(Walk& walk, Visit&& visit) {
  if (!walk.has_value()) return;
  size_t count = 0;
  if (visit_from(*walk, [&](Log& log) { return visit(log) && ++count < logs_per_turn_; })) walk.reset();
  turn_work_ += static_cast<int64_t>(count / 2);
}

void LogDirectory::tick(Instant now, Timestamp wall) {
  now_ = now;
  turn_work_ = 0;
  sync_all_failures = disk.sync_all_failure_count();
  files.tick();
  continue_checkpoint();
  if (stopping()) return advance_shutdown();

  if (now >= next_expiry_ && !expiry_walk_.has_value()) {
    next_expiry_ = now + options_.expiry_interval;
    expiry_walk_.emplace();
  }
  continue_walk(expiry_walk_, [&](Log& log) {
    log.expire_producers(wall);
    return true;
  });
  if (now >= next_unlink_) delete_due_segments();
  const bool is_checkpoint_due = now >= next_checkpoint_;
  if (is_checkpoint_due && !seal_walk_.has_value()) seal_walk_.emplace();
  start_seals();
  if (!is_checkpoint_due) return;

  next_checkpoint_ = now + options_.checkpoint_interval;
  sync();  // lazy logs never request a sync
  write_checkpoints();
  low_on_disk_space = false;
}

Instant LogDirectory::next_deadline() const {
  if (checkpoint_walk_.has_value() || can_start_seals()) return now_;
  if (stopping()) return Instant::never();
  if (expiry_walk_.has_value()) return now_;
  return std::min({next_checkpoint_, next_unlink_, rounds_.next_deadline(now_)});
}

void LogDirectory::delete_due_segments() {
  next_unlink_ = Instant::never();
  std::sort(deletions_.begin(), deletions_.end());
  deletions_.erase(std::unique(deletions_.begin(), deletions_.end()), deletions_.end());
  std::erase_if(deletions_, [&](LogNumber number) {
    Log* log = find(number);
    if (log == nullptr || log->pending_deletion_count() == 0) return true;
    if (log->state() == LogState::quarantined || log->state() == LogState::offline) return true;
    if (log->unlink_due() <= now_) to_seal_.insert(number);
    // The next check shows whether the seal could begin and has succeeded.
    next_unlink_ = std::min(next_unlink_, std::max(log->unlink_due(), now_ + kUnlinkRetryDelay));
    return false;
  });
}

bool LogDirectory::can_start_seals() const {
  if (to_seal_.empty() && !seal_walk_.has_value()) return false;
  return seal_job_count_ < (stopping() ? kSealJobsAtShutdown : 1);
}

// Makes the next seals when the last ones are done. A few get a job each; many share one, and its syncs.
void LogDirectory::start_seals() {
  if (!can_start_seals()) return;
  std::vector<SealAllJob::Seal> seals;
  TurnBudget budget(options_.turn_work_max);
  const auto add_seal = [&](Log& log) {
    if (auto job = log.make_seal(now_, stopping())) {
      budget.spend(kSealWork);
      for (const auto& [base, indexes] : job->input().indexes) {
        budget.spend(static_cast<int64_t>((indexes.index.size() + indexes.time_index.size()) / kIndexBytesPerWork));
      }
      log.on_seal_started(JobId(0));  // so that it is not sealed twice; the job's id follows
      seals.push_back({log.number(), std::move(job)});
    }
    return budget.has_left() && seals.size() < kSealsPerJobMax;
  };
  bool has_room = true;
  while (has_room && !to_seal_.empty()) {
    Log* log = find(to_seal_.extract(to_seal_.begin()).value());
    has_room = log == nullptr || add_seal(*log);
  }
  if (has_room) {
    continue_walk(seal_walk_, [&](Log& log) {
      if (log.state() != LogState::ready) return true;
      const bool more = add_seal(log);
      if (!log.dirty() && log.log_end() == log.synced_end()) log.trim_memory();
      return more;
    });
  }
  turn_work_ += budget.spent();

  // A truncation of the metadata log must not wait for the seals of others.
  const bool are_few = seals.size() * SealJob::kSyncCount < options_.sync_all_above;
  const JobPriority priority = stopping() ? JobPriority::request : JobPriority::background;
  std::vector<SealAllJob::Seal> shared;
  for (SealAllJob::Seal& seal : seals) {
    Log& log = *find(seal.log);
    if (are_few || log.is_metadata_log()) {
      seal.job->set_priority(priority);
      log.on_seal_started(start(seal.log, std::move(seal.job)));
    } else {
      shared.push_back(std::move(seal));
    }
  }
  if (shared.empty()) return;
  auto job = std::make_unique<SealAllJob>(disk, std::move(shared));
  job->set_priority(priority);
  std::vector<LogNumber> logs;
  for (const SealAllJob::Seal& seal : job->seals()) logs.push_back(seal.log);
  const JobId id = jobs_.start(std::move(job));
  seal_all_jobs_.insert(id);
  ++seal_job_count_;
  for (const LogNumber number : logs) {
    hold(number);
    find(number)->on_seal_started(id);
  }
}

void LogDirectory::sync() {
  rounds_.make_all_due();
  sync_due();
}

void LogDirectory::sync_due() { turn_work_ += static_cast<int64_t>(rounds_.start(now_)); }

bool LogDirectory::completed(JobId id, JobResult&& result) {
  sync_all_failures = disk.sync_all_failure_count();
  if (const std::optional<size_t> log_count = rounds_.completed(id, *result, now_)) {
    turn_work_ += static_cast<int64_t>(*log_count);
  } else if (const LogJob* job = log_jobs_.find(id)) {
    Log* log = find(job->log);
    job_ended(id);
    if (log != nullptr) log->completed(id, *result);
    loads_.resume();
  } else if (seal_all_jobs_.erase(id) != 0) {
    --seal_job_count_;
    for (const SealAllJob::Seal& seal : finished<SealAllJob>(*result).seals()) {
      release(seal.log);
      if (Log* log = find(seal.log); log != nullptr) log->completed(id, *seal.job);
    }
  } else if (checkpoint_job_ == id) {
    checkpoint_job_.reset();
    auto& done = finished<CheckpointJob>(*result);
    checkpoint_ = done.take_checkpoint();
    const std::optional<IoError>& error = done.error();
    io_error_count += error.has_value() ? 1 : 0;
    if (error.has_value()) sink.warn("cannot write the checkpoints", {{"error", describe(*error, "")}});
    if (error.has_value() && *error == IoError::no_space) on_disk_full();
    checkpoints_done(!error.has_value());
  } else if (deletion_job_ == id) {
    deletion_job_.reset();
    for (const std::string& error : finished<DeleteDirectoriesJob>(*result).errors()) {
      sink.warn("cannot delete a partition directory", {{"error", error}});
    }
    start_deletion();
  } else if (start_sync_job_ == id) {
    start_sync_job_.reset();
    is_start_synced = finished<SyncDiskJob>(*result).succeeded();
    loads_.pause_background(stopping() && is_start_synced);
    loads_.resume();
  } else {
    return false;
  }
  if (stopping()) advance_shutdown();
  return true;
}

void LogDirectory::job_ended(JobId id) {
  const LogJob job = *log_jobs_.find(id);
  log_jobs_.erase(id);
  release(job.log);
  if (job.name == LoadJob::kName) loads_.ended(job.priority);
  if (job.name == SealJob::kName) --seal_job_count_;
}

void LogDirectory::hold(LogNumber log) { ++holders_[log].job_count; }

void LogDirectory::release(LogNumber log) {
  Holders& holders = *holders_.find(log);
  if (--holders.job_count > 0) return;
  if (holders.removed.has_value()) names_in_use_.erase(*holders.removed);
  holders_.erase(log);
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
  if (find(log)->is_metadata_log()) job->set_priority(JobPriority::metadata);
  const LogJob started{.log = log, .name = job->name(), .priority = job->priority()};
  if (started.name == LoadJob::kName) loads_.begun(started.priority);
  if (started.name == SealJob::kName) ++seal_job_count_;
  hold(log);
  const JobId id = jobs_.start(std::move(job));
  log_jobs_.try_emplace(id, started);
  return id;
}

// Lazy logs leave half of the pool to the others. Beyond kLazyPinsMax their round syncs the whole disk anyway.
bool LogDirectory::may_pin(const Log& log) const {
  if (log.is_metadata_log()) return true;
  const size_t lazy_max = std::min(kLazyPinsMax, files.open_max() / 2);
  return files.can_pin() && (log.settings().persisted || files.pinned_count() < lazy_max);
}

bool LogDirectory::admit_load(const Log& log, JobPriority priority) {
  return log.is_metadata_log() || loads_.admit(log.number(), priority);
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
  directory->found_end_ = directory->next_number_;
  directory->start_deletion();
  // A killed process leaves bytes and names that no sync has covered. Each load would sync its own, four times.
  if (directory->has_many_logs) {
    directory->start_sync_job_ = jobs.start(std::make_unique<SyncDiskJob>(disk));
    directory->loads_.pause_background(true);
  }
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
      for (PartitionCheckpoint& entry : checkpoint->partitions) {
        CheckpointedLogState origin{.partition = entry.partition,
                                    .topic_id = entry.topic_id,
                                    .log_start = entry.log_start,
                                    .recovery_point = entry.recovery_point,
                                    .high_watermark = entry.high_watermark,
                                    .exact = std::nullopt};
        // A partition that had failed at the shutdown has no exact end.
        if (entry.recovery_point == entry.log_end) {
          if (started_clean_) {
            origin.exact = entry;
          } else if (entry.active_size > 0) {
            origin.synced = SyncedPosition{.base = entry.active_base, .size = entry.active_size};
          }
        }
        origins.emplace(std::move(entry.partition), std::move(origin));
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

IoResult<> LogDirectory::read_offsets(std::string_view file, Offset CheckpointedLogState::* field, Origins& origins) {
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
    if (entry.name.starts_with(kLossReportPrefix) && !entry.name.ends_with(kReplacementSuffix))
      loss_reports_.push_back(entry.name);
    if (!entry.is_directory) continue;
    if (entry.name.ends_with(kStrayDirectorySuffix)) strays_.insert(entry.name);
    if (is_deleted_directory(entry.name)) {
      to_delete_.push_back(entry.name);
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
    add(std::make_unique<Log>(*this, next_number(), std::move(origin), options_.settings));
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
  if (is_checkpointing()) {
    checkpoint_again_ = true;
    return;
  }
  start_checkpoint(false);
}

void LogDirectory::start_checkpoint(bool clean) {
  if (has_failed_) return;
  // The memory of the last checkpoint is used again. A new block of megabytes each minute would fragment the heap.
  checkpoint_.clean = clean;
  checkpoint_.partitions.reserve(logs_.size());
  checkpointing_.clear();
  std::swap(awaiting_checkpoint_, awaiting_next_checkpoint_);
  ++last_checkpoint_;
  checkpoint_walk_.emplace();
  continue_checkpoint();
}

// The entries may be from different turns, because each stands for itself.
void LogDirectory::continue_checkpoint() {
  if (!checkpoint_walk_.has_value()) return;
  continue_walk(checkpoint_walk_, [&](Log& log) {
    const Offset recovery_point = checkpoint_.partitions.emplace_back(log.checkpoint()).recovery_point;
    if (recovery_point < log.checkpointed_recovery_point()) checkpointing_.emplace_back(log.number(), recovery_point);
    log.checkpointed(std::max(recovery_point, log.checkpointed_recovery_point()));
    return true;
  });
  if (checkpoint_walk_.has_value()) return;
  const bool is_awaited = checkpoint_.clean || !awaiting_checkpoint_.empty();
  checkpoint_job_ = jobs_.start(std::make_unique<CheckpointJob>(
      disk, std::exchange(checkpoint_, {}), is_awaited ? JobPriority::request : JobPriority::background));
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
  std::erase_if(removed_logs_, [&](const auto& entry) { return entry.second.checkpoint < last_checkpoint_; });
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
  if (std::exchange(checkpoint_again_, false) || !awaiting_next_checkpoint_.empty()) start_checkpoint(false);
}

bool LogDirectory::is_in_checkpoint(const TopicPartition& partition, const TopicId& topic_id) const {
  const auto found = removed_logs_.find(partition);
  return found != removed_logs_.end() && found->second.topic_id == topic_id;
}

void LogDirectory::stop() {
  if (stopping()) return;
  shutdown_phase_ = ShutdownPhase::waiting;
  closing = true;
  seal_walk_.reset();
  to_seal_.clear();
  // A log that was not loaded is on the disk if the start has synced everything. Otherwise its load syncs it.
  if (is_start_synced) loads_.pause_background(true);
  advance_shutdown();
}

// Each step waits for the one before: a log is synced before it is sealed, and sealed before it is checkpointed.
void LogDirectory::advance_shutdown() {
  const auto any_job_writes = [&] {
    return syncing() || loads_.running_count() > 0 || seal_job_count_ > 0 || start_sync_job_.has_value();
  };
  if (shutdown_phase_ == ShutdownPhase::waiting) {
    if (any_job_writes() || is_checkpointing()) return;
    shutdown_phase_ = ShutdownPhase::syncing;
  }
  if (shutdown_phase_ == ShutdownPhase::syncing) {
    if (any_job_writes()) return;
    // This repeats while there are more logs than a round takes, and when batches were written again after a failed
    // sync.
    sync();
    if (syncing()) return;
    shutdown_phase_ = ShutdownPhase::sealing;
    seal_walk_.emplace();
  }
  if (shutdown_phase_ == ShutdownPhase::sealing) {
    start_seals();
    if (seal_walk_.has_value() || any_job_writes() || is_checkpointing()) return;
    shutdown_phase_ = ShutdownPhase::checkpointing;
    start_checkpoint(true);
  }
}

}  // namespace ottla
