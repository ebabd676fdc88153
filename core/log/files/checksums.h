// The partition's side file, ottla.sums. It has the checksums that Kafka's formats lack, and what recovery needs to
// know about closed segments without opening them. Kafka's tools ignore it.
//
// A chunk is a run of whole batches of about kChunkSize bytes. Its sum is the CRC32C of all its bytes, including the
// header bytes that a batch's own checksum omits. It is combined from the batches' checksums (crc32c_combine), so an
// append reads nothing twice. A closed chunk never changes.
//
// The side file is replaced whole when a segment closes, after compaction, and at a clean shutdown. It may be missing,
// or older than the log. A segment that it does not list is read and checked in full before its first use.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/base/uuid.h"
#include "core/log/log_error.h"
#include "core/model/ids.h"

namespace ottla {

inline constexpr int64_t kChunkSize = int64_t{256} * 1024;

struct ChunkChecksum {
  uint32_t end = 0;  // the position in the file; the chunk starts where the one before ends
  uint32_t crc = 0;

  friend bool operator==(const ChunkChecksum&, const ChunkChecksum&) = default;
};

// The chunks of one segment, which grow with it.
class ChunkChecksums {
 public:
  // Adds a batch of `size` bytes. `head` are its first bytes as they stand in the file, and `crc` is the batch's own
  // checksum, which covers the rest.
  void append_batch(BytesView head, uint32_t crc, int64_t size);
  // Adds the bytes of whole batches that were read.
  void append_bytes(BytesView batch);

  // The chunk that holds `position`. Nothing at or above covered_end(). The last chunk may be open, and then ends at
  // covered_end().
  struct Chunk {
    int64_t start = 0;
    int64_t end = 0;
    uint32_t crc = 0;

    friend bool operator==(const Chunk&, const Chunk&) = default;
  };
  [[nodiscard]] std::optional<Chunk> chunk_at(int64_t position) const;
  [[nodiscard]] int64_t covered_end() const { return open_.end; }

  // Keeps the chunks that end at or below `position`, and returns where the last of them ends. The caller reads what
  // lies between and appends it again.
  int64_t truncate(int64_t position);

  [[nodiscard]] std::vector<ChunkChecksum> all() const;  // with the open chunk as the last
  static ChunkChecksums of(
      std::vector<ChunkChecksum> checksums);  // the last one stays open while it is below kChunkSize

  friend bool operator==(const ChunkChecksums&, const ChunkChecksums&) = default;

 private:
  void extend(uint32_t crc, int64_t size);
  [[nodiscard]] int64_t closed_end() const { return closed_.empty() ? 0 : closed_.back().end; }

  std::vector<ChunkChecksum> closed_;
  ChunkChecksum open_;  // begins where the last closed one ends; empty when it ends there too
};

// The checksum of one of a segment's index files.
struct FileChecksum {
  uint32_t size = 0;
  uint32_t crc = 0;

  friend bool operator==(const FileChecksum&, const FileChecksum&) = default;
};

struct SegmentSummary {
  Offset base;
  Offset end;        // the offset after its last batch (compaction leaves gaps up to the next base)
  int64_t size = 0;  // bytes that belong to the log; the file may be longer (segment.h)
  Timestamp first_timestamp = Timestamp::none();  // the largest of its first batch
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
  uint32_t leader_epochs_crc = 0;        // of the leader-epoch-checkpoint that was written at the same time
  std::vector<SegmentSummary> segments;  // by base
  Offset windows_offset{-1};             // the offset of the snapshot that `windows` belong to; -1: none
  Bytes windows;                         // ProducerState::encode_windows

  friend bool operator==(const SideFileContent& a, const SideFileContent& b);
};
void encode_side_file(const SideFileContent& content, BytesBuffer& out);
FormatResult<SideFileContent> decode_side_file(BytesView bytes);

}  // namespace ottla
