// Reads from the segments of a Log. Whatever may wait for the device runs as a job, and the host is notified when the
// job ends. If a job finds damage in bytes that were durable, the log is quarantined.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/storage/log/log_types.h"
#include "core/storage/log/segment/segment.h"

namespace ottla {

class ColdRead;
class OffsetForTime;
enum class TimestampSearch : uint8_t;

class LogReader {
 public:
  LogReader(Log& log, LogHost& host) : log_(log), host_(host) {}

  [[nodiscard]] LogResult<LogRead> read(const ReadRequest& request);
  // Starts a job that fetches and checks bytes from the disk. Readers that wait for the same bytes should share one.
  LogResult<JobId> start_cold_read(const ReadRequest& request);
  // Checks the bytes of a segment from `start` to `end`, even those that were checked before.
  LogResult<JobId> start_scrub(size_t index, int64_t start = 0, int64_t end = INT64_MAX);
  // Returns the aborted transactions that overlap [start, end), for a reader of committed records.
  [[nodiscard]] LogResult<AbortedRead> aborted_in(Offset start, Offset end);
  // Searches for the first record at or after `timestamp`. The job's result is an OffsetForTime (offset_for_time.h).
  LogResult<JobId> start_offset_for_time(Timestamp timestamp, Offset end);
  // Searches for the record with the largest timestamp below `end`. If several have it, the job finds the first.
  LogResult<JobId> start_latest_record(Offset end);

  // --- For the other parts of the log

  [[nodiscard]] bool has_jobs() const { return !jobs_.empty(); }
  bool completed(JobId id, Job& job);
  // Called when the log's own files are synced up to `end`.
  void on_synced(Offset end);

 private:
  // Opens a segment's file for a job, so that it stays readable even if it is unlinked. Returns null if no more files
  // may stay open; the job then opens it by its path.
  IoResult<FilePtr> lend_segment(size_t index);
  LogError lookup_failed(const Segment& segment, IoError error);
  JobId start_cold_read(Segment& segment, FilePtr file, Offset offset, int64_t size_max,
                        std::optional<int64_t> scrub_start);
  [[nodiscard]] Segment* find_unchanged(const SegmentSummary& summary);
  void cold_read_done(ColdRead& job);
  LogResult<JobId> start_search(std::span<const size_t> segments, TimestampSearch wanted, Timestamp timestamp,
                                Offset end);
  void search_done(const OffsetForTime& job);

  // Damage that was found in an unsynced segment. It quarantines the log once a sync up to `end` has succeeded.
  struct SuspectedDamage {
    std::string what;
    Offset end;
    uint64_t generation;
  };

  Log& log_;
  LogHost& host_;
  std::vector<JobId> jobs_;
  std::unique_ptr<SuspectedDamage> suspected_;
};

}  // namespace ottla
