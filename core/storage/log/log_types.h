// Values that go into a log and come out of it (log.h).
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/io/file.h"
#include "core/protocol/record/batch_format.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/log_error.h"
#include "core/storage/log/log_host.h"
#include "core/storage/log/producer_state.h"
#include "core/storage/log/sync/closed_files.h"

namespace ottla {

enum class LogState : uint8_t { dormant, loading, ready, quarantined, offline };
std::string_view text(LogState state);

// A batch from a producer or a coordinator that has passed check_append(), and has no offsets yet.
struct LeaderAppend {
  // The bytes are a single batch, as it was sent. The log may keep them in memory until they are synced.
  Bytes batch;
  LeaderEpoch epoch = kNoLeaderEpoch;
  BatchOrigin origin = BatchOrigin::client;
  VerificationGuard guard{0};
  bool verification_required = false;
  // For a transaction marker, this is the transaction version of its request (ProducerBatch::Marker).
  int16_t transaction_version = 0;
  // The batch's header gets this timestamp. It is the broker's time under log_append_time, and otherwise the latest
  // timestamp of the records (ValidatedBatchInfo::max_timestamp).
  TimestampType timestamp_type = TimestampType::create_time;
  Timestamp max_timestamp = Timestamp::none();
  // The current time decides when to roll a segment whose batches have no timestamps.
  Timestamp now = Timestamp::none();
};

using BatchHeader = std::array<uint8_t, batch_format::kHeaderSize>;

struct AppendedBatch {
  Offset first_offset;
  Offset last_offset;
  Timestamp timestamp = Timestamp::none();
  // If the batch was already in the log, the offsets are those of the original.
  bool duplicate = false;
};

struct ReadRequest {
  Offset offset;
  // The read returns only batches below this offset, which is the high watermark, the last stable offset or the log
  // end.
  Offset end;
  int64_t size_max = 0;
  // If the flag is set and the first batch is larger than size_max, the read returns that batch alone instead of
  // nothing.
  bool at_least_one = true;
  // The caller sets this flag after a job has fetched this offset from the disk (a cold read). The read then blocks if
  // the bytes have left the page cache again.
  bool may_block = false;
  // The caller sets this flag if it keeps the returned slice beyond this turn of the event loop. If no more files may
  // stay open, the slice refers to a copy in memory, and may be shorter or empty.
  bool is_kept = false;
};

struct LogRead {
  // The slice has whole batches of one segment. The first batch holds the requested offset, or is the next batch after
  // it. The slice is empty if there is nothing below the request's `end`, or if the first batch exceeds size_max and
  // at_least_one is not set.
  FileSlice records;
  Offset first_base;
  // The records that the read returns end at or before this offset.
  Offset end_max{0};
  // The bytes, or the index that leads to them, must be fetched and checked first. Call start_cold_read() with the same
  // request, and then read again.
  bool needs_cold_read = false;
};

struct AbortedRead {
  std::vector<AbortedTransaction> aborted;
  // If the flag is set, an aborted index is not in memory. The caller must call start_cold_read() at `cold_offset`, and
  // then repeat the lookup.
  bool needs_cold_read = false;
  Offset cold_offset;
};

// The part of a sync round for one log. `files` and `closed` are all its files with unsynced bytes, up to the end of
// `segments`.
struct SyncItem {
  LogNumber log{0};
  uint64_t generation = 0;
  // Lists the segments from the manifest's last one on, as far as the sync covers them.
  std::vector<SegmentEntry> segments;
  std::vector<FilePtr> files;
  // The job also syncs this partition directory. The name is empty if its file names are already durable.
  std::string directory;
  // For a new directory, its own name and partition.metadata must be synced too.
  bool directory_is_new = false;
  ClosedFiles closed;
  // The job sets this flag as soon as the sync fails, because the rest of its round may take long. The log then serves
  // no unsynced segment.
  std::shared_ptr<std::atomic<bool>> has_failed = std::make_shared<std::atomic<bool>>(false);
};

// The oldest segment of a log, which may be the active one. Retention decides by it whether to load a dormant log.
struct OldestSegment {
  // The next segment begins at this offset.
  Offset end;
  int64_t size = 0;
  Timestamp largest_timestamp = Timestamp::none();

  friend bool operator==(const OldestSegment&, const OldestSegment&) = default;
};

}  // namespace ottla
