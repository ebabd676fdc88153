#include "core/storage/log/read/records_reader.h"

#include <algorithm>
#include <span>
#include <utility>

namespace ottla {

LogResult<std::optional<ReplicatedLog::Records>> RecordsReader::read(Log& log, Offset offset, Offset end,
                                                                     size_t size_max) {
  using Records = ReplicatedLog::Records;
  const auto pending = std::find_if(cold_.begin(), cold_.end(),
                                    [&](const PendingRead& cold_read) { return cold_read.offset == offset; });
  const bool was_cold = pending != cold_.end();
  if (was_cold && pending->job.has_value()) return std::optional<Records>();
  const ReadRequest request{
      .offset = offset, .end = end, .size_max = static_cast<int64_t>(size_max), .may_block = was_cold};
  OTTLA_TRY(const LogRead read, log.reader.read(request));
  bool cold = read.needs_cold_read;
  Records records{.batches = {}, .first_base = read.first_base};
  if (!cold && read.records.size > 0) {
    BytesBuffer bytes;
    bytes.resize(static_cast<size_t>(read.records.size));
    const std::span<uint8_t> out(bytes.data(), bytes.size());
    // Bytes that a cold read has just fetched are usually in memory. If not, this waits for them.
    const auto got = was_cold ? read.records.file->read(read.records.position, out)
                              : read.records.file->read_cached(read.records.position, out);
    if (!got.ok() && got.error() != IoError::would_block) return Failure(LogError(got.error()));
    if (got.ok() && *got != bytes.size()) return Failure(LogError(IoError(IoError::short_read, IoOperation::read)));
    cold = !got.ok();
    if (!cold) records.batches = bytes.freeze();
  }
  if (!cold) {
    if (was_cold) cold_.erase(pending);
    return std::optional<Records>(std::move(records));
  }
  const int attempts = was_cold ? pending->attempts + 1 : 1;
  if (was_cold) cold_.erase(pending);
  if (attempts > kAttemptsMax) return Failure(LogError::io);
  OTTLA_TRY(const JobId job, log.reader.start_cold_read(request));
  cold_.push_back({.offset = offset, .job = job, .attempts = attempts});
  return std::optional<Records>();
}

void RecordsReader::job_ended(JobId id) {
  for (PendingRead& pending : cold_) {
    if (pending.job == id) pending.job.reset();
  }
}

std::vector<Offset> RecordsReader::take_readable() {
  std::vector<Offset> readable;
  for (PendingRead& pending : cold_) {
    if (!pending.job.has_value() && !std::exchange(pending.reported, true)) readable.push_back(pending.offset);
  }
  return readable;
}

}  // namespace ottla
