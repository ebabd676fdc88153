// The partition's side file, ottla.sums. It has the checksums that Kafka's formats lack, and what recovery needs to
// know about closed segments without opening them. Kafka's tools ignore it.
//
// A chunk is a run of whole batches of about kChunkSize bytes. Its sum is the CRC32C of all its bytes, including the
// header bytes that a batch's own checksum omits. It is combined from the batches' checksums (crc32c_combine), so an
// append reads nothing twice. A closed chunk never changes.
//
// The side file is a cache. Its entry for a segment counts only if the chunks add up to the checksum in the journal.
// Any other segment is read and checked in full before its first use.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_error.h"

namespace ottla {

inline constexpr int64_t kChunkSize = int64_t{256} * 1024;

struct ChunkChecksum {
  // A chunk ends at this position in the file, and starts where the previous chunk ends.
  uint32_t end = 0;
  uint32_t crc = 0;

  friend bool operator==(const ChunkChecksum&, const ChunkChecksum&) = default;
};

// The checksums of one segment's chunks. The list grows with the segment.
class ChunkChecksums {
 public:
  // Adds a batch of `size` bytes. `head` are its first bytes as they stand in the file, and `crc` is the batch's own
  // checksum, which covers the rest.
  void append_batch(BytesView head, uint32_t crc, int64_t size);
  // Adds the bytes of whole batches that were read.
  void append_bytes(BytesView batch);

  // chunk_at() returns the chunk that holds `position`, or nothing if `position` is at or above covered_end(). The last
  // chunk may still be open, and then ends at covered_end().
  struct Chunk {
    int64_t start = 0;
    int64_t end = 0;
    uint32_t crc = 0;

    friend bool operator==(const Chunk&, const Chunk&) = default;
  };
  [[nodiscard]] std::optional<Chunk> chunk_at(int64_t position) const;
  [[nodiscard]] int64_t covered_end() const { return open_.end; }
  // Returns the checksum of all covered bytes.
  [[nodiscard]] uint32_t crc() const;

  // Returns the checksums of all chunks, with the open chunk last.
  [[nodiscard]] std::vector<ChunkChecksum> all() const;
  // Rebuilds the object from the result of all(). The last chunk stays open if it is smaller than kChunkSize.
  static ChunkChecksums of(const std::vector<ChunkChecksum>& checksums);

  friend bool operator==(const ChunkChecksums&, const ChunkChecksums&) = default;

 private:
  void extend(uint32_t crc, int64_t size);
  void close_chunk();
  [[nodiscard]] int64_t closed_end() const { return closed_.empty() ? 0 : closed_.back().end; }

  std::vector<ChunkChecksum> closed_;
  // This checksum covers the bytes of all closed chunks.
  uint32_t closed_crc_ = 0;
  // The open chunk begins where the last closed chunk ends, and may be empty.
  ChunkChecksum open_;
};

// The checksum of one of a segment's index files.
struct FileChecksum {
  uint32_t size = 0;
  uint32_t crc = 0;

  friend bool operator==(const FileChecksum&, const FileChecksum&) = default;
};

struct SegmentSummary {
  Offset base;
  // The end is the offset after the segment's last batch. Compaction may leave a gap up to the next segment's base.
  Offset end;
  // Only this many bytes belong to the log. The file may be longer (segment.h).
  int64_t size = 0;
  // The first timestamp is the largest timestamp of the segment's first batch.
  Timestamp first_timestamp = Timestamp::none();
  Timestamp largest_timestamp = Timestamp::none();
  Offset largest_timestamp_offset{-1};
  FileChecksum index;
  FileChecksum time_index;
  FileChecksum aborted_index;
  std::vector<ChunkChecksum> chunks;

  friend bool operator==(const SegmentSummary&, const SegmentSummary&) = default;
};

struct SideFileContent {
  TopicId topic_id;
  // The change count, the log start and the synced end were durable in the journal when this file was written. So a
  // journal with lower values must be an outdated copy.
  uint32_t change_count = 0;
  Offset log_start;
  Offset synced_end;
  // The segments are sorted by base offset.
  std::vector<SegmentSummary> segments;
  // `windows`, the producers' earlier batches, extends the producer snapshot at this offset. The offset is -1 if there
  // is no snapshot.
  Offset snapshot_offset{-1};
  uint32_t snapshot_crc = 0;
  // Holds the result of ProducerState::encode_windows().
  Bytes windows;
  // `repair` is set if a repair has written the side file (core/storage/log/salvage.h).
  struct Repair {
    bool is_finished = false;
    // Holds the result of LeaderEpochs::encode().
    std::string epochs;

    friend bool operator==(const Repair&, const Repair&) = default;
  };
  std::optional<Repair> repair;

  friend bool operator==(const SideFileContent& a, const SideFileContent& b);
};
void encode_side_file(const SideFileContent& content, BytesBuffer& out);
FormatResult<SideFileContent> decode_side_file(BytesView bytes);

}  // namespace ottla
