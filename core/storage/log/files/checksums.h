// The partition's side file, ottla.sums. It has the checksums that Kafka's formats lack, and what recovery needs to
// know about closed segments without opening them. Kafka's tools ignore it.
//
// A chunk is a run of whole batches of about kChunkSize bytes. Its sum is the CRC32C of all its bytes, including the
// header bytes that a batch's own checksum omits. It is combined from the batches' checksums (crc32c_combine), so an
// append reads nothing twice. A closed chunk never changes.
//
// The side file is a cache. Its entry for a segment counts only if the chunks add up to the checksum in the journal. Any
// other segment is read and checked in full before its first use.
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
  [[nodiscard]] uint32_t crc() const;  // of all bytes

  [[nodiscard]] std::vector<ChunkChecksum> all() const;  // with the open chunk as the last
  // The last chunk stays open while it is below kChunkSize.
  static ChunkChecksums of(const std::vector<ChunkChecksum>& checksums);

  friend bool operator==(const ChunkChecksums&, const ChunkChecksums&) = default;

 private:
  void extend(uint32_t crc, int64_t size);
  void close_chunk();
  [[nodiscard]] int64_t closed_end() const { return closed_.empty() ? 0 : closed_.back().end; }

  std::vector<ChunkChecksum> closed_;
  uint32_t closed_crc_ = 0;  // of the bytes of all closed chunks
  ChunkChecksum open_;       // begins where the last closed one ends; empty when it ends there too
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
  // What was durable in the journal when this was written. A journal that knows less is an older copy.
  uint32_t change_count = 0;
  Offset log_start;
  Offset synced_end;
  std::vector<SegmentSummary> segments;  // by base
  Offset snapshot_offset{-1};            // of the producer snapshot that `windows` belong to; -1: none
  uint32_t snapshot_crc = 0;
  Bytes windows;  // ProducerState::encode_windows
  // A repair has written this file (core/storage/log/salvage.h).
  struct Repair {
    bool is_finished = false;
    std::string epochs;  // LeaderEpochs::encode

    friend bool operator==(const Repair&, const Repair&) = default;
  };
  std::optional<Repair> repair;

  friend bool operator==(const SideFileContent& a, const SideFileContent& b);
};
void encode_side_file(const SideFileContent& content, BytesBuffer& out);
FormatResult<SideFileContent> decode_side_file(BytesView bytes);

}  // namespace ottla
