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

// A producer's or coordinator's batch, checked (check_append) and not yet placed.
struct LeaderAppend {
  Bytes batch;  // a single batch, as it was sent; kept in memory while it is unsynced
  LeaderEpoch epoch = kNoLeaderEpoch;
  BatchOrigin origin = BatchOrigin::client;
  VerificationGuard guard{0};
  bool verification_required = false;
  int16_t transaction_version = 0;  // of the request for a marker; see ProducerBatch::Marker
  // The timestamp that goes into the header: the broker's time under log_append_time, else the latest of the records'
  // own (ValidatedBatchInfo::max_timestamp).
  TimestampType timestamp_type = TimestampType::create_time;
  Timestamp max_timestamp = Timestamp::none();
  Timestamp now = Timestamp::none();  // for rolling by time where batches have no timestamps
};

using BatchHeader = std::array<uint8_t, batch_format::kHeaderSize>;

struct AppendedBatch {
  Offset first_offset;
  Offset last_offset;
  Timestamp timestamp = Timestamp::none();
  bool duplicate = false;  // it was in the log already; these are its original offsets
};

struct ReadRequest {
  Offset offset;  // of the first record wanted
  Offset end;     // only batches below this: a high watermark, a stable end, or log_end
  int64_t size_max = 0;
  bool at_least_one = true;  // a batch larger than size_max is returned alone, rather than nothing
  // Set after a cold read of the same place: the read then waits for the device if the bytes have left memory again.
  bool may_block = false;
  // The caller keeps the slice beyond this turn. If no more files may stay open, the slice refers to a copy in memory,
  // and may be shorter or empty.
  bool is_kept = false;
};

struct LogRead {
  // Whole batches of one segment. The first one holds the requested offset, or is the next after it. Empty when there
  // is nothing below `end`, or when that batch is larger than size_max.
  FileSlice records;
  Offset first_base;
  Offset end_max{0};  // the records end here, or before
  // The bytes, or the index that leads to them, must be fetched and checked first. Call start_cold_read() with the same
  // request, and then read again.
  bool needs_cold_read = false;
};

struct AbortedRead {
  std::vector<AbortedTransaction> aborted;
  bool needs_cold_read = false;  // as in LogRead, at `cold_offset`
  Offset cold_offset;
};

// The part of a sync round for one log. `files` and `closed` are all its files with unsynced bytes, up to the end of
// `segments`.
struct SyncItem {
  LogNumber log{0};
  uint64_t generation = 0;
  std::vector<SegmentEntry> segments;  // from the manifest's last one on, as far as the sync covers them
  std::vector<FilePtr> files;
  std::string directory;          // to be synced; empty if the file names in it are durable already
  bool directory_is_new = false;  // its own name and partition.metadata must be synced too
  ClosedFiles closed;
  // The job sets it at once, because the rest of its round may take long. The log serves no unsynced segment then.
  std::shared_ptr<std::atomic<bool>> has_failed = std::make_shared<std::atomic<bool>>(false);
};

// The oldest segment of a log, which may be the active one. Retention decides by it whether to load a dormant log.
struct OldestSegment {
  Offset end;  // where the next one begins
  int64_t size = 0;
  Timestamp largest_timestamp = Timestamp::none();

  friend bool operator==(const OldestSegment&, const OldestSegment&) = default;
};

}  // namespace ottla
