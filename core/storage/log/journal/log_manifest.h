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
  uint32_t file = 0;
  uint32_t position = 0;

  friend auto operator<=>(const JournalAddress&, const JournalAddress&) = default;
};

// Describes the first `size` bytes of a segment's file.
struct SegmentEntry {
  Offset base;
  Offset end;
  int64_t size = 0;
  Timestamp largest_timestamp = Timestamp::none();
  // The CRC32C covers the first `size` bytes of the file.
  uint32_t crc = 0;
  // This is the checksum of the producer snapshot at the segment's base offset, or 0 if there is no snapshot.
  uint32_t snapshot_crc = 0;

  static SegmentEntry empty(Offset base, uint32_t snapshot_crc = 0) {
    return {.base = base, .end = base, .snapshot_crc = snapshot_crc};
  }
  friend bool operator==(const SegmentEntry&, const SegmentEntry&) = default;
};

inline constexpr size_t kEncodedEntrySize = 36;

// Bytes of a segment that may be durable only in the journal.
struct JournalCopy {
  Offset base;
  // The copied bytes belong at this position in the segment.
  uint32_t position = 0;
  uint32_t size = 0;
  uint32_t crc = 0;
  JournalAddress address;

  friend bool operator==(const JournalCopy&, const JournalCopy&) = default;
};

// A change of files that the journal has announced, and that may be half done (change_job.h).
enum class Intent : uint8_t { none, truncate, replace };

// The part of a log's manifest that every journal record about the log repeats.
struct LogStatus {
  Offset log_start;
  Offset high_watermark;
  // Counts all truncations and segment replacements that the journal has announced for this log.
  uint32_t change_count = 0;
  Intent intent = Intent::none;
  // With Intent::replace, this is the base offset of the segment that compaction has written.
  Offset replaced;
  // Compaction has left no duplicate keys below this offset (LogCompaction::compacted_end()).
  Offset compacted_end{};
  // No producer retries a batch below this offset any more (producer_limit.h).
  Offset retries_start{};
  // While a log is new, the name of its partition directory may not be durable.
  bool is_new = false;
  // The flag is set if recovery has found signs that committed records may be missing (Log::may_lack_records()).
  bool may_lack_records = false;
  // A log is closed if a clean shutdown wrote this status. Its files then end where the manifest does.
  bool is_closed = false;

  friend bool operator==(const LogStatus&, const LogStatus&) = default;
};

struct LogManifest {
  ManifestId id;
  TopicPartition partition;
  // A zero topic id means that the id is unknown until the log's files are read.
  TopicId topic_id;
  LogStatus status;
  // The segments are sorted by base offset. Only the last entry may describe just a part of its segment. If the list is
  // empty, the log must be imported, which rebuilds the manifest from its files.
  std::vector<SegmentEntry> segments;
  // A log whose manifest must be rebuilt from its files is known to have reached this offset.
  Offset import_end;
  LeaderEpochs epochs;
  // The journal's copies of the log's batches are listed in offset order.
  std::vector<JournalCopy> copies;

  [[nodiscard]] bool needs_import() const { return segments.empty(); }
  [[nodiscard]] Offset end() const { return segments.empty() ? import_end : segments.back().end; }
  // Makes the manifest forget what the files should hold, so that the next load rebuilds it from them. The journal's
  // copies stay, because they may be all that is left of some batches.
  void begin_import(Offset known_end);

  friend bool operator==(const LogManifest&, const LogManifest&) = default;
};

enum class RecordKind : uint8_t {
  // The first three kinds of journal record hold a log's whole manifest.
  create = 1,
  // A `manifest` record is the result of a load, or a part of a checkpoint.
  manifest,
  // A `truncate` record announces that the files will be cut to match its manifest.
  truncate,
  // The kinds from `status` to `remove` hold a log's status, and some of them hold more.
  // A `status` record raises the log start, high watermark or compacted end, or completes an announced change.
  status,
  // A `synced` record says that more bytes of the log's files are synced, so the journal's copies of them are obsolete.
  synced,
  // A `batches` record has a copy of a segment's next bytes.
  batches,
  // A `release` record says that the segments below the given one have left the log.
  release,
  // A `replace` record announces that its first segment replaces all segments from there up to its second.
  replace,
  // A `remove` record says that the partition directory was renamed away.
  remove,
  // The last two kinds belong to no log. They say that their journal file has a whole manifest of every log.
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
  // A `synced` or `batches` record lists the leader epochs of the offsets that it adds to the manifest.
  std::vector<EpochStart> epochs;
  // A `synced` record says that the log's files are synced up to `synced_size` bytes of the segment at `synced_base`.
  Offset synced_base;
  int64_t synced_size = 0;
  // A `batches` record ends with these bytes, which together form its copy of the batches.
  std::vector<BytesView> batches;
  // Only decode_record() fills the manifest.
  LogManifest manifest;

  // Prepares the record for reuse. The lists keep their memory.
  void reset(RecordKind new_kind, ManifestId log, const LogStatus& new_status);
};

void encode_record(const JournalRecord& record, BytesBuffer& out);
void encode_record(RecordKind kind, const LogManifest& manifest, BytesBuffer& out);
// Reads the next record, which then points into the reader's bytes. Returns false if the record is malformed.
[[nodiscard]] bool decode_record(ByteReader& in, JournalRecord& record);

// Applies a record that has no whole manifest. `end` is the address at which the record ends in the journal. Returns
// false if the record contradicts the manifest.
[[nodiscard]] bool apply(const JournalRecord& record, JournalAddress end, LogManifest& manifest);

}  // namespace ottla
