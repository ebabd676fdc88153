// The manifest of a log is what the journal says about it. Records change a manifest, and apply() is the only code that
// knows how. A running log and recovery both use it, so they come to the same result.
//
// A manifest lists only bytes that are durable once its last record is: in a synced file, or as a copy in the journal.
// They form a prefix of the log without a gap. docs/internals/log-format.md has the bytes of the records.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/files/framed_file.h"
#include "core/storage/log/files/leader_epochs.h"

namespace ottla {

// Identifies one incarnation of a log in the journal, across restarts.
using ManifestId = StrongId<struct ManifestIdTag, uint64_t>;

// A place in the journal. A later place compares greater.
struct JournalAddress {
  uint32_t file = 0;  // its number
  uint32_t position = 0;

  friend auto operator<=>(const JournalAddress&, const JournalAddress&) = default;
};

// The first `size` bytes of a segment's file.
struct SegmentEntry {
  Offset base;
  Offset end;
  int64_t size = 0;
  Timestamp largest_timestamp = Timestamp::none();
  uint32_t crc = 0;           // the CRC32C of these bytes
  uint32_t snapshot_crc = 0;  // of the producer snapshot at the base; 0: there is none

  static SegmentEntry empty(Offset base, uint32_t snapshot_crc = 0) {
    return {.base = base, .end = base, .snapshot_crc = snapshot_crc};
  }
  friend bool operator==(const SegmentEntry&, const SegmentEntry&) = default;
};

inline constexpr size_t kEncodedEntrySize = 36;

// Bytes of a segment that may be durable only in the journal.
struct JournalCopy {
  Offset base;
  uint32_t position = 0;  // in the segment
  uint32_t size = 0;
  uint32_t crc = 0;
  JournalAddress address;

  friend bool operator==(const JournalCopy&, const JournalCopy&) = default;
};

// A change of files that the journal has announced, and that may be half done (change_job.h).
enum class Intent : uint8_t { none, truncate, replace };

// The part of a manifest that every record repeats.
struct LogStatus {
  Offset log_start;
  Offset high_watermark;
  uint32_t change_count = 0;  // of all intents so far
  Intent intent = Intent::none;
  Offset replaced;                // with Intent::replace: the base of the segment that compaction has written
  Offset compacted_end{};         // see LogCompaction::compacted_end()
  Offset retries_start{};         // no producer repeats a batch below this any more (producer_limit.h)
  bool is_new = false;            // the name of the partition directory may not be durable
  bool may_lack_records = false;  // see Log::may_lack_records()
  bool is_closed = false;         // a clean shutdown wrote this, and the files end where the manifest does

  friend bool operator==(const LogStatus&, const LogStatus&) = default;
};

struct LogManifest {
  ManifestId id;
  TopicPartition partition;
  TopicId topic_id;  // zero: the import will tell
  LogStatus status;
  // By base. Only the last one may be a part of its segment. None: the log is to be imported from its files.
  std::vector<SegmentEntry> segments;
  Offset import_end;  // for the import: the log is known to have reached this offset
  LeaderEpochs epochs;
  std::vector<JournalCopy> copies;  // in the order of the log

  [[nodiscard]] bool needs_import() const { return segments.empty(); }
  [[nodiscard]] Offset end() const { return segments.empty() ? import_end : segments.back().end; }
  // Forgets what the files should hold. The copies stay, because they may be all that is left of some batches.
  void begin_import(Offset known_end);

  friend bool operator==(const LogManifest&, const LogManifest&) = default;
};

enum class RecordKind : uint8_t {
  // These hold a whole manifest.
  create = 1,
  manifest,  // the result of a load, or a part of a checkpoint
  truncate,  // an intent: the files are to be as this manifest says
  // These hold a status, and perhaps more.
  status,   // a higher log start, high watermark or compacted end, or the end of an intent
  synced,   // more bytes are synced, and older copies are needed no more
  batches,  // a copy of a segment's next bytes
  release,  // the segments below the given one have left the log
  replace,  // an intent: the first given segment takes the place of all below the second
  remove,   // the partition directory has lost its name
  // These belong to no log. Their file has a whole manifest of every log.
  checkpoint,
  shutdown,
};
std::string_view text(RecordKind kind);
inline bool has_manifest(RecordKind kind) { return kind <= RecordKind::truncate; }
inline bool ends_checkpoint(RecordKind kind) { return kind >= RecordKind::checkpoint; }

struct JournalRecord {
  RecordKind kind = RecordKind::status;
  ManifestId id;
  LogStatus status;
  std::vector<SegmentEntry> segments;
  std::vector<EpochStart> epochs;  // of `synced` and `batches`: those from the manifest's end on
  // Of `synced`: the files are synced up to this size of this segment.
  Offset synced_base;
  int64_t synced_size = 0;
  std::vector<BytesView> batches;  // the parts of a copy; they end the record
  LogManifest manifest;            // only decode_record() fills it

  // Keeps the memory of the lists.
  void reset(RecordKind new_kind, ManifestId log, const LogStatus& new_status);
};

void encode_record(const JournalRecord& record, BytesBuffer& out);
void encode_record(RecordKind kind, const LogManifest& manifest, BytesBuffer& out);
// Reads the next record, which then points into the reader's bytes. False if it is malformed.
[[nodiscard]] bool decode_record(ByteReader& in, JournalRecord& record);

// Applies a record without a whole manifest, which ends at `end` in the journal. False if it contradicts the manifest.
[[nodiscard]] bool apply(const JournalRecord& record, JournalAddress end, LogManifest& manifest);

}  // namespace ottla
