// The services that a log gets from its data directory (log_directory.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/memory_account.h"
#include "core/foundation/base/time.h"
#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/foundation/model/time_advances.h"
#include "core/storage/log/journal/journal.h"
#include "core/storage/log/log_number.h"
#include "core/storage/log/marks.h"
#include "core/storage/log/producer_limit.h"
#include "core/storage/log/segment/file_pool.h"

namespace ottla {

class Log;

class LogHost {
 public:
  LogHost(Disk& data_disk, LogSink& log_sink, Marks& coverage, size_t files_open_max, Jobs& jobs, Entropy& entropy,
          int64_t journal_file_size_max)
      : disk(data_disk),
        sink(log_sink),
        marks(coverage),
        files(data_disk, files_open_max),
        journal(data_disk, jobs, log_sink, entropy, journal_file_size_max) {}
  virtual ~LogHost() = default;

  Disk& disk;
  LogSink& sink;
  Marks& marks;
  FilePool files;
  Journal journal;
  // Points to the clock advances that tests have made, and is null outside test clusters.
  const TimeAdvances* time_advances = nullptr;
  // The wall time is updated at each tick.
  Timestamp wall_time = Timestamp::none();
  // A shutdown has begun. Appends and truncations fail with not_ready, so that the ends in its checkpoint stay true.
  bool closing = false;
  // The disk was full a short time ago, so logs reserve no space.
  bool low_on_disk_space = false;
  // These count the bytes that were written or preallocated, and the failed operations. The directory's owner uses them
  // to watch the disk.
  int64_t written_size = 0;
  uint64_t io_error_count = 0;
  // The logs keep these counts up to date, for the metrics.
  size_t log_count = 0;
  // A log counts as failed if it is quarantined or offline.
  size_t failed_log_count = 0;

  // The flag is set if the directory has so many logs that small ones write no indexes and checksums
  // (LogSealer::skips_seals()).
  bool has_many_logs = false;
  // The shutdown before this startup was clean.
  bool started_clean = false;
  // The flag is set if startup found logs but no journal. The journal's position is then meaningless.
  bool has_lost_journal = false;
  // The flag is set if the journal listed a metadata log whose directory is missing.
  bool has_lost_metadata_log = false;
  // The whole disk was synced after the start. So the first load of a log need not sync what it finds.
  bool is_start_synced = false;
  // Holds a value of Disk::sync_all_failure_count() that is older than any write from now on. If the count has risen
  // since, such a write may be lost.
  uint64_t sync_all_failures = 0;
  // Counts the memory that all logs use to keep unsynced batches. The metadata log may exceed `unsynced_size_max`.
  MemoryAccount unsynced_memory;
  size_t unsynced_size_max = SIZE_MAX;
  ProducerLimit producers;
  // A search by timestamp may use this much memory for decompression.
  size_t job_size_max = SIZE_MAX;
  // Counts the bytes that reads have copied into memory because no more files could stay open (ReadRequest::is_kept).
  const std::shared_ptr<std::atomic<int64_t>> copied_size = std::make_shared<std::atomic<int64_t>>(0);

  [[nodiscard]] virtual Log* find(LogNumber number) = 0;
  // Returns whether a file of this log may stay open until it is synced.
  [[nodiscard]] virtual bool may_pin(const Log& log) const = 0;
  // Returns whether the log may now start a job that loads or changes its files. If not, the host calls
  // LogLoader::resume_load() later.
  [[nodiscard]] virtual bool admit_load(const Log& log, JobPriority priority) = 0;
  // Starts a job for this log. Log::completed() receives the result.
  virtual JobId start(LogNumber log, std::unique_ptr<Job> job) = 0;
  // Called when the log has unsynced bytes. They are synced at the next checkpoint, or when flush.ms has passed.
  virtual void on_dirty(Log& log) = 0;
  // Called when LogDurability::needs_round() has become true, so that producers are waiting for a sync.
  virtual void on_appended(Log& log) = 0;
  // Asks for a background sync of the log's files now.
  virtual void on_flush_due(Log& log) = 0;
  // Called when a log that is not persisted has closed a segment. The segment should be synced after a delay.
  virtual void on_segment_closed(Log& log) = 0;
  // Asks for the journal's next frame without waiting for the end of the turn. The log cannot continue until its
  // records are durable.
  virtual void flush_journal(Log& log) = 0;
  // Called when retention has released segments. A SealJob should unlink their files at `due`.
  virtual void on_deletion_scheduled(Log& log, Instant due) = 0;
  // Asks for a SealJob for this log, because the log is waiting for a file that the job writes.
  virtual void on_seal_due(Log& log) = 0;
  // Called when the disk is full. Every log should free the space that it has reserved.
  virtual void on_disk_full() = 0;
  // Tells the log's owner that the log's state or durable end has changed, or that one of its jobs has ended.
  virtual void notify_changed(Log& log) = 0;
};

}  // namespace ottla
