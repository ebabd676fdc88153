#include "core/storage/log/read/log_reader.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "core/foundation/io/memory_file.h"
#include "core/foundation/model/limits/log.h"
#include "core/storage/log/log.h"
#include "core/storage/log/read/cold_read.h"
#include "core/storage/log/read/offset_for_time.h"
#include "core/storage/log/read/slice_lookup.h"

namespace ottla {

namespace {

// The bytes of a slice whose file may not stay open. They count in `total_size` while they exist.
class CopiedSlice final : public MemoryFile {
 public:
  CopiedSlice(BytesBuffer copy, std::shared_ptr<std::atomic<int64_t>> total_size)
      : MemoryFile(copy.freeze()), total_size_(std::move(total_size)) {
    *total_size_ += std::ssize(bytes());
  }
  ~CopiedSlice() override { *total_size_ -= std::ssize(bytes()); }

 private:
  const std::shared_ptr<std::atomic<int64_t>> total_size_;
};

}  // namespace

IoResult<FilePtr> LogReader::lend_segment(size_t index) {
  if (!host_.files.can_lend(log_.segments[index].file)) return FilePtr();
  OTTLA_TRY(FilePtr file, log_.segments.open(log_.segments[index], Access::read));
  host_.files.lend(log_.segments[index].file);
  return file;
}

LogResult<LogRead> LogReader::read(const ReadRequest& request) {
  OTTLA_TRY_DONE(log_.check_ready());
  if (request.offset < log_.log_start() || request.offset > log_.log_end())
    return Failure(LogError::offset_out_of_range);
  const Offset end = std::min(request.end, log_.log_end());
  const LogRead nothing{.records = {}, .first_base = request.offset};
  const size_t index = log_.segments.index_at(request.offset);
  if (request.offset >= end || index == log_.segments.count()) return nothing;

  Segment& segment = log_.segments[index];
  // The page cache may have dropped these bytes. The metadata log is read only as far as its own file is synced.
  if (segment.syncing && log_.durability.has_sync_failed() && !log_.is_metadata_log()) return Failure(LogError::io);
  const LogRead cold{.records = {}, .first_base = request.offset, .needs_cold_read = true};
  if (segment.content().indexes() == nullptr) return cold;
  const auto opened = log_.segments.open(segment, Access::read);
  if (!opened.ok()) return Failure(LogError(opened.error()));
  const bool copies = request.is_kept && !host_.files.can_lend(segment.file);
  ReadRequest bounded = request;
  if (copies) {
    const int64_t size_left = int64_t{limits::kCopiedSlicesSizeMax} - host_.copied_size->load();
    bounded.size_max = std::min(request.size_max, std::max<int64_t>(size_left, 0));
  }
  SegmentSlice slice;
  const auto lookup = find_slice(segment, **opened, bounded, end, slice);
  if (!lookup.ok()) return Failure(lookup_failed(segment, lookup.error()));
  if (*lookup != Lookup::found) return *lookup == Lookup::cold ? cold : nothing;
  LogRead read{.records = {.file = *opened, .position = slice.position, .size = slice.size},
               .first_base = slice.first_base,
               .end_max = std::min(end, segment.end())};
  if (copies) {
    BytesBuffer bytes;
    bytes.resize(static_cast<size_t>(slice.size));
    const auto copied = read_exactly(**opened, slice.position, {bytes.data(), bytes.size()});
    if (!copied.ok()) return Failure(LogError(copied.error()));
    read.records = {
        .file = std::make_shared<CopiedSlice>(std::move(bytes), host_.copied_size), .position = 0, .size = slice.size};
    return read;
  }
  if (request.is_kept) host_.files.lend(segment.file);
  segment.served(slice.position + slice.size);
  return read;
}

// The bytes were good when they were written or checked, and are not now. If some of the file is unsynced, a sync may
// have failed without the log having learned of it yet: the cache dropped what the disk never got, and the journal or
// memory still has it.
LogError LogReader::lookup_failed(const Segment& segment, IoError error) {
  if (error != IoError::short_read) return LogError(error);
  if (segment.is_unsynced()) {
    log_.durability.request_flush();
    return LogError::io;
  }
  log_.quarantine("batch headers damaged in " + log_.segments.path_of(segment));
  return LogError::quarantined;
}

LogResult<JobId> LogReader::start_cold_read(const ReadRequest& request) {
  OTTLA_TRY_DONE(log_.check_ready());
  const size_t index = log_.segments.index_at(request.offset);
  if (index == log_.segments.count()) return Failure(LogError::offset_out_of_range);
  const auto file = lend_segment(index);
  if (!file.ok()) return Failure(LogError(file.error()));
  return start_cold_read(log_.segments[index], *file, request.offset, request.size_max, std::nullopt);
}

LogResult<JobId> LogReader::start_scrub(size_t index, int64_t start, int64_t end) {
  OTTLA_TRY_DONE(log_.check_ready());
  const auto file = lend_segment(index);
  if (!file.ok()) return Failure(LogError(file.error()));
  return start_cold_read(log_.segments[index], *file, log_.segments[index].base(),
                         std::min(end, log_.segments[index].size()) - start, start);
}

JobId LogReader::start_cold_read(Segment& segment, FilePtr file, Offset offset, int64_t size_max,
                                 std::optional<int64_t> scrub_start) {
  const SegmentIndexes* indexes = segment.content().indexes();
  ColdRead::Input input{.disk = &host_.disk,
                        .marks = &host_.marks,
                        .directory = log_.directory(),
                        .file = std::move(file),
                        .generation = log_.generation(),
                        .summary = segment.content().summary(),
                        .checksums = segment.content().checksums(),
                        .has_indexes = indexes != nullptr,
                        .floor = indexes != nullptr ? indexes->offsets.floor(offset).position : 0,
                        .offset = offset,
                        .size_max = size_max,
                        .scrub_start = scrub_start,
                        .index_interval = log_.settings().index_interval,
                        .snapshot_crc = segment.snapshot_crc};
  input.has_indexes ? segment.expect_disk_read(scrub_start.value_or(input.floor), size_max)
                    : segment.expect_disk_read();
  auto job = std::make_unique<ColdRead>(std::move(input));
  if (scrub_start.has_value()) job->set_priority(JobPriority::background);
  const JobId id = host_.start(log_.number(), std::move(job));
  jobs_.push_back(id);
  return id;
}

// A job's result counts only for the segment that it was started for: the same base, not truncated, and not replaced by
// compaction, whose files the job may have read.
Segment* LogReader::find_unchanged(const SegmentSummary& summary) {
  Segment* const found = log_.segments.find(summary.base);
  if (found == nullptr) return nullptr;
  Segment& segment = *found;
  const bool is_same = found == &log_.segments.active()
                           ? segment.size() >= summary.size
                           : segment.size() == summary.size && segment.content().checksums().all() == summary.chunks;
  return is_same ? &segment : nullptr;
}

bool LogReader::completed(JobId id, Job& job) {
  if (std::erase(jobs_, id) == 0) return false;
  if (job.name() == ColdRead::kName) {
    cold_read_done(finished<ColdRead>(job));
  } else {
    search_done(finished<OffsetForTime>(job));
  }
  host_.notify_changed(log_);
  return true;
}

void LogReader::cold_read_done(ColdRead& job) {
  if (job.generation() != log_.generation()) return;
  Segment* const segment = find_unchanged(job.summary());
  if (segment == nullptr) return;
  if (job.error().has_value()) {
    ++host_.io_error_count;
    host_.sink.warn("cannot read a segment", {{"error", describe(*job.error(), log_.segments.path_of(*segment))}});
    return;
  }
  if (job.damage().has_value()) {
    if (!segment->is_unsynced()) return log_.quarantine(*job.damage());  // see lookup_failed()
    // The active segment of a busy log is never without unsynced bytes.
    segment->on_damage(job.position());
    if (suspected_ != nullptr && suspected_->generation == log_.generation()) return;
    suspected_ = std::make_unique<SuspectedDamage>(SuspectedDamage{*job.damage(), log_.log_end(), log_.generation()});
    return log_.durability.request_flush();
  }
  if (segment->content().indexes() == nullptr) {
    segment->content().set_indexes(job.take_indexes());
    if (job.rebuilt()) segment->set_sealed(false);  // to be written again
  }
  for (const auto& [start, end] : job.verified()) segment->verify(start, end);
}

void LogReader::on_synced(Offset end) {
  if (suspected_ == nullptr || end < suspected_->end) return;
  const auto suspected = std::move(suspected_);
  if (suspected->generation == log_.generation()) log_.quarantine(suspected->what);
}

void LogReader::search_done(const OffsetForTime& job) {
  if (job.generation() != log_.generation() || !job.damage().has_value()) return;
  const Segment* const segment = find_unchanged(job.damaged_segment());
  if (segment == nullptr) return;
  if (!segment->is_unsynced()) return log_.quarantine(*job.damage());
  // The disk failed to take these bytes. The sync will report that, and they are written again. If it
  // reports nothing, the next reader comes here again.
  host_.sink.warn("found damage in bytes that are not synced yet",
                  {{"partition", log_.directory()}, {"reason", *job.damage()}});
  log_.durability.request_flush();
}

LogResult<AbortedRead> LogReader::aborted_in(Offset start, Offset end) {
  OTTLA_TRY_DONE(log_.check_ready());
  AbortedRead read;
  for (size_t index = log_.segments.index_at(start); index < log_.segments.count(); ++index) {
    const Segment& segment = log_.segments[index];
    // Compaction's file may hold no batch that counts, if an original that is left begins before its first one. No read
    // can ask for an offset in it, so no cold read could fetch its indexes.
    if (segment.empty()) continue;
    if (segment.content().indexes() == nullptr) {
      // The side file says that no transaction was aborted in this segment.
      if (segment.content().aborted_index_checksum().size == 0) continue;
      read.needs_cold_read = true;
      read.cold_offset = std::max(segment.base(), start);
      return read;
    }
    if (segment.content().indexes()->aborted.collect(start, end, read.aborted)) break;
  }
  return read;
}

LogResult<JobId> LogReader::start_offset_for_time(Timestamp timestamp, Offset end) {
  OTTLA_TRY_DONE(log_.check_ready());
  std::vector<size_t> segments;
  for (size_t index = 0; index < log_.segments.count(); ++index) {
    const SegmentContent& content = log_.segments[index].content();
    if (content.largest_timestamp() < timestamp || content.base() >= end) continue;
    if (content.largest_timestamp_offset() < Offset(0) || content.end() <= log_.log_start()) continue;
    segments.push_back(index);
    // A segment may reach the timestamp only with records below the log start. Then the next segment has the record.
    if (segments.size() == OffsetForTime::kPartsMax) break;
  }
  return start_search(segments, TimestampSearch::first, timestamp, end);
}

// For a segment that lies whole within the bounds, its latest timestamp is known, so the best one of those is enough.
// The job also looks into those that reach over a bound.
LogResult<JobId> LogReader::start_latest_record(Offset end) {
  OTTLA_TRY_DONE(log_.check_ready());
  end = std::min(end, log_.log_end());
  std::vector<size_t> segments;
  std::optional<size_t> latest;
  for (size_t index = 0; index < log_.segments.count(); ++index) {
    const SegmentContent& content = log_.segments[index].content();
    if (content.largest_timestamp_offset() < Offset(0) || content.end() <= log_.log_start() || content.base() >= end)
      continue;
    if (content.base() < log_.log_start() || content.end() > end) {
      segments.push_back(index);
    } else if (!latest || content.largest_timestamp() > log_.segments[*latest].content().largest_timestamp()) {
      latest = index;
    }
  }
  Timestamp known = Timestamp::from_ms(0);
  if (latest) {
    known = std::max(known, log_.segments[*latest].content().largest_timestamp());
    segments.insert(std::upper_bound(segments.begin(), segments.end(), *latest), *latest);
  }
  for (const size_t index : segments) {
    const SegmentIndexes* indexes = log_.segments[index].content().indexes();
    if (indexes != nullptr)
      known = std::max(known, OffsetForTime::latest_indexed_timestamp(*indexes, log_.log_start(), end));
  }
  return start_search(segments, TimestampSearch::latest, known, end);
}

LogResult<JobId> LogReader::start_search(std::span<const size_t> segments, TimestampSearch wanted, Timestamp timestamp,
                                         Offset end) {
  std::vector<OffsetForTime::Part> parts;
  for (const size_t index : segments) {
    const SegmentContent& content = log_.segments[index].content();
    const auto file = lend_segment(index);
    if (!file.ok()) return Failure(LogError(file.error()));
    log_.segments[index].expect_disk_read();
    parts.push_back({.file = *file, .summary = content.summary(), .start = std::nullopt});
    if (content.indexes() != nullptr) {
      parts.back().start = OffsetForTime::search_start(*content.indexes(), timestamp);
    }
  }
  const JobId id =
      host_.start(log_.number(), std::make_unique<OffsetForTime>(host_.disk, host_.marks, log_.directory(),
                                                                 std::move(parts), wanted, timestamp, log_.log_start(),
                                                                 std::min(end, log_.log_end()), log_.generation(),
                                                                 host_.job_size_max, log_.settings().record_size_max));
  jobs_.push_back(id);
  return id;
}

}  // namespace ottla
