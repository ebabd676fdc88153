// Finds the first record at or after a timestamp, or the latest one. It is a job because it may have to fetch cold
// bytes and to decompress. It checks what it reads: first the chunk's checksum, then the record.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/storage/log/marks.h"
#include "core/storage/log/segment/segment_content.h"

namespace ottla {

enum class TimestampSearch : uint8_t {
  // Finds the first record at or after the given timestamp.
  first,
  // Finds the first record that has the largest timestamp. The given timestamp is a lower bound for the result.
  latest,
};

class OffsetForTime final : public Job {
 public:
  static constexpr std::string_view kName = "offset for time";
  static constexpr size_t kPartsMax = 2;
  // A segment that may hold the wanted record. Segments before the first part cannot hold it.
  struct Part {
    // If `file` is null, the job opens the segment's file.
    FilePtr file;
    SegmentSummary summary;
    // The search begins at this file position, which is known if the segment's indexes are in memory.
    std::optional<int64_t> start;
  };
  struct Found {
    Offset offset;
    Timestamp timestamp;
    LeaderEpoch epoch = kNoLeaderEpoch;

    friend bool operator==(const Found&, const Found&) = default;
  };

  // Searches the offsets [start, end). A codec may take `codec_size_max` bytes of memory. The search fails at a
  // compressed record above `record_size_max`.
  OffsetForTime(Disk& disk, Marks& marks, std::string directory, std::vector<Part> parts, TimestampSearch wanted,
                Timestamp timestamp, Offset start, Offset end, uint64_t generation, size_t codec_size_max,
                int32_t record_size_max)
      : disk_(disk),
        marks_(marks),
        directory_(std::move(directory)),
        parts_(std::move(parts)),
        wanted_(wanted),
        timestamp_(timestamp),
        start_(start),
        end_(end),
        generation_(generation),
        record_size_max_(record_size_max),
        scratch_(codec_size_max) {}

  // These two functions read only the indexes. The first returns a timestamp that some record in [start, end) has, so
  // that a search for the largest timestamp can skip lower ones. The second returns the file position at which a search
  // for `timestamp` begins.
  static Timestamp latest_indexed_timestamp(const SegmentIndexes& indexes, Offset start, Offset end);
  static int64_t search_start(const SegmentIndexes& indexes, Timestamp timestamp);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] bool is_throttled() const override { return true; }

  // Returns nothing if no record is at or after the timestamp. The result is meaningless if the search has failed.
  [[nodiscard]] const std::optional<Found>& found() const { return found_; }
  [[nodiscard]] bool has_failed() const {
    return error_.has_value() || damage_.has_value() || exceeds_memory_ || exceeds_record_size_;
  }
  // Returns whether a batch needs more memory than the job has. Such a batch was stored under a larger memory budget.
  [[nodiscard]] bool exceeds_memory() const { return exceeds_memory_; }
  // Returns whether a record is too large, because it was stored under a higher max.decompressed.message.bytes.
  [[nodiscard]] bool exceeds_record_size() const { return exceeds_record_size_; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }
  [[nodiscard]] const std::optional<std::string>& damage() const { return damage_; }
  // Returns the segment in which the search ended.
  [[nodiscard]] const SegmentSummary& damaged_segment() const { return parts_[part_].summary; }
  [[nodiscard]] uint64_t generation() const { return generation_; }

 private:
  Step begin_part(Part& part);
  Step search_chunk(const Part& part);
  bool search_batch(BytesView rest, size_t& size);

  Disk& disk_;
  Marks& marks_;
  std::string directory_;
  std::vector<Part> parts_;
  TimestampSearch wanted_;
  // Records below this timestamp are skipped. A search for the largest timestamp raises it with each later record.
  Timestamp timestamp_;
  Offset start_;
  Offset end_;
  uint64_t generation_;
  int32_t record_size_max_;
  size_t part_ = 0;
  std::optional<ChunkChecksums> checksums_;
  int64_t position_ = 0;
  BytesBuffer buffer_;
  DecompressionScratch scratch_;
  std::optional<Found> found_;
  std::optional<IoError> error_;
  std::optional<std::string> damage_;
  bool exceeds_memory_ = false;
  bool exceeds_record_size_ = false;
};

}  // namespace ottla
