#include "core/storage/log/log_directory.h"

#include <algorithm>
#include <utility>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/units.h"
#include "core/storage/log/directory/directory_recovery.h"
#include "core/storage/log/directory_jobs.h"
#include "core/storage/log/journal/journal_recovery.h"
#include "core/storage/log/load/change_job.h"
#include "core/storage/log/load/load_job.h"
#include "core/storage/log/salvage.h"
#include "core/storage/log/sync/seal_job.h"

namespace ottla {

namespace {

constexpr size_t kRoundLogsMin = 64;  // a round may take so many logs, however short the turns are
constexpr size_t kLazyPinsMax = 256;
constexpr int64_t kJournalShareOfDisk = 64;  // one in so many, for each of its two files
constexpr int64_t kJournalSizeOnSmallDisk = 128 * limits::kKiB;

bool is_admitted_job(std::string_view name) {
  return name == LoadJob::kName || name == ChangeJob::kName || name == RedoJob::kName;
}

int64_t journal_file_size_max(Disk& disk, int64_t wanted) {
  const IoResult<DiskSpace> space = disk.space();
  if (!space.ok()) return wanted;
  return std::min(wanted, std::max(space->capacity / kJournalShareOfDisk, kJournalSizeOnSmallDisk));
}

}  // namespace

LogDirectory::LogDirectory(Disk& data_disk, Jobs& jobs, LogSink& log_sink, Marks& coverage, Entropy& entropy,
                           Options options)
    : LogHost(data_disk, log_sink, coverage, options.files_open_max, jobs, entropy,
              journal_file_size_max(data_disk, options.journal_file_size_max)),
      jobs_(jobs),
      entropy_(entropy),
      options_(std::move(options)),
      next_number_(options_.first_number.value()),
      rounds_(*this, jobs,
              {.logs_max = std::max(2 * logs_per_turn(), kRoundLogsMin),
               .jobs_max = options_.sync_jobs_max,
               .sync_all_above = options_.sync_all_above,
               .closed_delay = options_.closed_sync_delay,
               .copy_size_max = options_.copy_size_max}),
      loads_(*this, options_.loads_max),
      seals_(*this, logs_, jobs,
             {.logs_per_turn = logs_per_turn(),
              .turn_work_max = options_.turn_work_max,
              .sync_all_above = options_.sync_all_above}),
      checkpointer_(*this, logs_, rounds_, jobs, logs_per_turn()),
      folders_(*this, jobs, entropy) {
  producers = options_.producers;
}

LogDirectory::~LogDirectory() = default;

IoResult<std::unique_ptr<LogDirectory>> LogDirectory::start(Disk& disk, Jobs& jobs, LogSink& sink, Marks& marks,
                                                            Entropy& entropy, Options options, Instant now) {
  auto directory =
      std::unique_ptr<LogDirectory>(new LogDirectory(disk, jobs, sink, marks, entropy, std::move(options)));
  OTTLA_TRY_DONE(directory->recover(now));
  return directory;
}

IoResult<> LogDirectory::recover(Instant now) {
  OTTLA_TRY(lock_, disk.lock());
  logs_.ignore_case(disk.ignores_case());
  journal.tick(now_ = now);
  next_sync_ = now + options_.checkpoint_interval;
  next_expiry_ = now + options_.expiry_interval;
  producers_walked_at_ = now;
  OTTLA_TRY(RecoveredDirectory found, recover_directory(*this, options_.sync_all_above, options_.other_directories));
  moved_logs_ = std::move(found.moved);
  sync_all_failures = disk.sync_all_failure_count();
  for (LogManifest& manifest : found.logs) {
    // The quorum does not use the flag of its log, and never clears it.
    may_have_lost_records_ |= manifest.status.may_lack_records && manifest.partition.topic != kMetadataTopic;
    add(std::make_unique<Log>(*this, next_number(), std::move(manifest), options_.settings));
  }
  found_end_ = next_number_;
  for (DirectoryEntry& entry : found.others) {
    if (entry.is_directory) {
      folders_.add(std::move(entry.name));
    } else if (entry.name.starts_with(kLossReportPrefix) && !entry.name.ends_with(kReplacementSuffix)) {
      loss_reports_.push_back(std::move(entry.name));
    }
  }
  folders_.start_deletion();
  // A killed process leaves bytes and names that no sync has covered. Each load would sync its own.
  if (has_many_logs) {
    disk_sync_job_ = jobs_.start(std::make_unique<SyncDiskJob>(disk, JobPriority::background));
    loads_.pause_background(true);
  }
  return {};
}

// --- Partitions

std::vector<TopicPartition> LogDirectory::partitions() const {
  std::vector<TopicPartition> all;
  all.reserve(logs_.size());
  logs_.for_each([&](const Log& log) { all.push_back(log.partition()); });
  return all;
}

LogResult<Log*> LogDirectory::create(const TopicPartition& partition, const TopicId& topic_id, LogSettingsPtr settings,
                                     Offset start) {
  OTTLA_ASSERT(find(partition) == nullptr && !stopping());
  if (logs_.is_name_in_use(partition, topic_id, journal)) return Failure(LogError::not_ready);
  auto log = Log::create(*this, next_number(), partition, topic_id, std::move(settings), start);
  if (!log.ok()) {
    ++io_error_count;
    return Failure(log.error());
  }
  return &add(std::move(*log));
}

Log& LogDirectory::add(std::unique_ptr<Log> log) {
  Log& added = logs_.add(std::move(log));
  has_many_logs |= logs_.size() >= options_.many_logs_min;
  return added;
}

Uuid LogDirectory::unique_of(const TopicPartition& partition) {
  return unique_of_log(find(partition)->manifest().id.value(), Uuid::random(entropy_));
}

LogResult<> LogDirectory::remove(const TopicPartition& partition) {
  OTTLA_TRY_DONE(detach(partition, deleted_directory_name(partition, unique_of(partition))));
  folders_.start_deletion();
  return {};
}

LogResult<std::string> LogDirectory::mark_stray(const TopicPartition& partition) {
  std::string stray = stray_directory_name(partition, unique_of(partition));
  OTTLA_TRY_DONE(detach(partition, stray));
  return stray;
}

LogResult<> LogDirectory::set_aside_damaged(const TopicPartition& partition, const TopicId& topic_id) {
  const std::string name = stray_directory_name(partition, topic_id);
  return disk.status(name).ok() ? remove(partition) : detach(partition, name);
}

// The rename commits the removal. So a crash leaves the whole partition or none, and a full disk can be freed without
// the journal. The journal forgets the log only when the rename is durable. (Before that, a crash may bring back a new
// log from its copies. Its owner removes it again.)
LogResult<> LogDirectory::detach(const TopicPartition& partition, const std::string& folder) {
  const Log* log = find(partition);
  OTTLA_ASSERT(log != nullptr);
  const auto renamed = disk.rename(partition.text(), folder);
  if (!renamed.ok() && renamed.error() != IoError::not_found) return Failure(LogError(renamed.error()));
  journal.append_removal(log->manifest());
  logs_.erase(*log, journal.next_frame());
  if (renamed.ok()) folders_.add(folder);
  rounds_.request_frame(JobPriority::sync);
  return {};
}

void LogDirectory::reopen(const TopicPartition& partition, bool is_mended) {
  const Log& log = *find(partition);
  OTTLA_ASSERT(log.state() == LogState::quarantined && !has_jobs(log));
  LogManifest manifest = log.manifest();
  if (is_mended) {
    manifest.begin_import(Offset(0));
    manifest.copies.clear();
  }
  logs_.erase(log, 0);
  add(std::make_unique<Log>(*this, next_number(), std::move(manifest), options_.settings));
  is_start_synced = false;  // its first load has to sync what it finds
}

void LogDirectory::adopt(const LogManifest& former) {
  const Log* log = find(former.partition);
  if (log == nullptr || !log->manifest().needs_import()) return;
  LogManifest manifest = log->manifest();
  if (!former.topic_id.is_zero()) manifest.topic_id = former.topic_id;
  manifest.import_end = std::max(manifest.import_end, former.end());
  manifest.status.log_start = std::max(manifest.status.log_start, former.status.log_start);
  manifest.status.high_watermark = std::max(manifest.status.high_watermark, former.status.high_watermark);
  manifest.status.may_lack_records |= former.status.may_lack_records;
  // The files do not show a truncation or a replacement that is half done. An import would take them for damaged, or
  // bring truncated records back.
  if (former.status.intent != Intent::none && former.copies.empty()) {
    const ManifestId id = manifest.id;
    manifest = former;
    manifest.id = id;
  }
  journal.append_manifest(RecordKind::manifest, manifest, Urgency::now);
  logs_.erase(*log, 0);
  add(std::make_unique<Log>(*this, next_number(), std::move(manifest), options_.settings));
  found_end_ = next_number_;
}

void LogDirectory::fail() {
  has_failed_ = closing = true;
  logs_.for_each([](Log& log) { log.fail_with_disk(); });
  seals_.cancel();
  shutdown_phase_ = ShutdownPhase::stopped;
}

// --- Turns of the loop

void LogDirectory::tick(Instant now, Timestamp wall, bool is_clock_trusted) {
  journal.tick(now_ = now);
  wall_time = wall;
  turn_work_ = 0;
  sync_all_failures = disk.sync_all_failure_count();
  files.tick();
  if (stopping()) return advance_shutdown();

  if (now >= next_expiry_ && !expiry_walk_.is_running()) {
    next_expiry_ = now + options_.expiry_interval;
    expiry_walk_.begin();
  }
  turn_work_ += expiry_walk_.advance(logs_, logs_per_turn(), [&](Log& log) {
    if (is_clock_trusted) log.appender.expire_producers(wall);
    return true;
  });
  if (now >= next_producer_walk()) {
    producers_walked_at_ = now;
    producer_walk_.begin();
  }
  turn_work_ += producer_walk_.advance(logs_, logs_per_turn(), [&](Log& log) {
    log.appender.limit_producers(now);
    return true;
  });
  const bool is_sync_due = now >= next_sync_;
  if (is_sync_due) seals_.begin_walk();
  turn_work_ += seals_.start(now);
  turn_work_ += checkpointer_.advance(now);
  if (!is_sync_due) return;

  next_sync_ = now + options_.checkpoint_interval;
  sync_files();
  logs_.forget_removed(journal);
  if (is_clock_trusted) folders_.delete_expired(wall);
  low_on_disk_space = false;
}

Instant LogDirectory::next_producer_walk() const {
  if (producers.count == 0 || producer_walk_.is_running()) return Instant::never();
  const Duration interval = producers.interval();
  return producers_walked_at_ + (producers.is_scarce() ? std::min(interval, Duration::from_s(1)) : interval);
}

Instant LogDirectory::next_deadline() const {
  if (stopping()) return seals_.next_deadline(now_);
  if (expiry_walk_.is_running() || producer_walk_.is_running()) return now_;
  return std::min(
      {next_sync_, std::max(next_producer_walk(), now_), seals_.next_deadline(now_), rounds_.next_deadline(now_)});
}

void LogDirectory::sync_due() {
  if (!stopped()) turn_work_ += static_cast<int64_t>(rounds_.start(now_));
}

void LogDirectory::sync() {
  rounds_.make_lazy_due();
  rounds_.request_frame(JobPriority::sync);
  sync_due();
}

void LogDirectory::sync_files() {
  rounds_.make_copied_due();
  sync();
}

void LogDirectory::checkpoint() {
  checkpointer_.request();
  turn_work_ += checkpointer_.advance(now_);
}

bool LogDirectory::completed(JobId id, JobResult&& result) {
  sync_all_failures = disk.sync_all_failure_count();
  // The records that this result causes share a frame.
  is_completing_ = true;
  const bool is_ours = dispatch(id, result);
  is_completing_ = false;
  if (!is_ours || stopped()) return is_ours;
  folders_.start_deletion();
  turn_work_ += checkpointer_.advance(now_);
  if (rounds_.is_frame_requested()) turn_work_ += static_cast<int64_t>(rounds_.start_frame(now_));
  if (stopping()) advance_shutdown();
  return true;
}

bool LogDirectory::dispatch(JobId id, JobResult& result) {
  if (const std::optional<size_t> log_count = rounds_.completed(id, result, now_)) {
    turn_work_ += static_cast<int64_t>(*log_count);
  } else if (const LogJob* job = log_jobs_.find(id)) {
    Log* log = find(job->log);
    job_ended(id);
    if (log != nullptr) log->completed(id, *result);
    loads_.resume();
  } else if (disk_sync_job_ == id) {
    disk_sync_job_.reset();
    is_start_synced = finished<SyncDiskJob>(*result).succeeded();
    loads_.pause_background(stopping() && is_start_synced);
    loads_.resume();
  } else {
    return seals_.completed(id, *result) || checkpointer_.completed(id, *result) || folders_.completed(id, *result);
  }
  return true;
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

// --- LogHost

JobId LogDirectory::start(LogNumber log, std::unique_ptr<Job> job) {
  if (find(log)->is_metadata_log()) job->set_priority(JobPriority::metadata);
  const LogJob started{.log = log, .name = job->name(), .priority = job->priority()};
  if (is_admitted_job(started.name)) loads_.begun(started.priority);
  if (started.name == SealJob::kName) seals_.job_started();
  logs_.job_started(log);
  const JobId id = jobs_.start(std::move(job));
  log_jobs_.try_emplace(id, started);
  return id;
}

void LogDirectory::job_ended(JobId id) {
  OTTLA_ASSERT(log_jobs_.find(id) != nullptr, id);
  const LogJob job = *log_jobs_.find(id);
  log_jobs_.erase(id);
  logs_.job_ended(job.log);
  if (is_admitted_job(job.name)) loads_.ended(job.priority);
  if (job.name == SealJob::kName) seals_.job_ended();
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

void LogDirectory::flush_journal(Log& log) {
  rounds_.request_frame(log.is_metadata_log() ? JobPriority::metadata : JobPriority::sync);
  if (!is_completing_ && !stopped()) turn_work_ += static_cast<int64_t>(rounds_.start_frame(now_));
}

void LogDirectory::on_disk_full() {
  if (std::exchange(low_on_disk_space, true)) return;
  logs_.for_each([](Log& log) {
    if (log.state() == LogState::ready) log.appender.release_preallocation();
  });
}

void LogDirectory::notify_changed(Log& log) {
  if (changed_.empty() || changed_.back() != log.number()) changed_.push_back(log.number());
}

// --- Shutdown

void LogDirectory::stop() {
  if (stopping()) return;
  shutdown_phase_ = ShutdownPhase::syncing;
  closing = true;
  seals_.cancel();
  journal.retry_now();
  // No load is needed to make a log durable if the start has synced everything.
  if (is_start_synced) loads_.pause_background(true);
  advance_shutdown();
}

// A killed process, or an operator who has moved a folder, leaves bytes that are only in the page cache. The load of
// their log syncs them, but a stop may come before that.
bool LogDirectory::has_unsynced_found_logs() const {
  bool has_unloaded = false;
  if (!is_start_synced) logs_.for_each([&](const Log& log) { has_unloaded |= !log.ends_known(); });
  return has_unloaded;
}

// Each step waits for the one before: a log is synced before it is sealed, and sealed before it is checkpointed.
void LogDirectory::advance_shutdown() {
  const auto any_job_writes = [&] {
    return syncing() || loads_.running_count() > 0 || seals_.is_running() || disk_sync_job_.has_value();
  };
  if (shutdown_phase_ == ShutdownPhase::syncing) {
    if (any_job_writes()) return;
    // A truncation, or the rewrite after a failed sync, may wait for the end of a compaction pass.
    bool is_loading = false;
    if (!log_jobs_.empty())
      logs_.for_each(
          [&](const Log& log) { is_loading |= log.state() == LogState::loading && logs_.has_jobs(log.number()); });
    if (is_loading) return;
    // This repeats while there are more logs than a round takes, and when batches were written again after a failed
    // sync.
    sync_files();
    if (syncing()) return;
    shutdown_phase_ = ShutdownPhase::sealing;
    seals_.begin_walk();
    if (has_unsynced_found_logs())
      disk_sync_job_ = jobs_.start(std::make_unique<SyncDiskJob>(disk, JobPriority::request));
  }
  if (shutdown_phase_ == ShutdownPhase::sealing) {
    turn_work_ += seals_.start(now_);
    if (seals_.is_walking() || any_job_writes()) return;
    shutdown_phase_ = ShutdownPhase::checkpointing;
    checkpointer_.begin_shutdown(has_unsynced_found_logs());
  }
  if (shutdown_phase_ != ShutdownPhase::checkpointing) return;
  turn_work_ += checkpointer_.advance(now_);
  sync_due();  // a frame that has failed
  if (checkpointer_.has_shut_down()) shutdown_phase_ = ShutdownPhase::stopped;
}

}  // namespace ottla
