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
#include "core/storage/log/read/record_search.h"
#include "core/storage/log/segment/segment_content.h"

namespace ottla {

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
  using Found = RecordSearch::Found;

  // Searches the offsets [start, end). A codec may take `codec_size_max` bytes of memory. The search fails at a
  // compressed record above `record_size_max`.
  OffsetForTime(Disk& disk, Marks& marks, std::string directory, std::vector<Part> parts, TimestampSearch wanted,
                Timestamp timestamp, Offset start, Offset end, uint64_t generation, size_t codec_size_max,
                int32_t record_size_max)
      : disk_(disk),
        marks_(marks),
        directory_(std::move(directory)),
        parts_(std::move(parts)),
        search_(wanted, timestamp, start, end, record_size_max),
        generation_(generation),
        scratch_(codec_size_max) {}

  // These two functions read only the indexes. The first returns a timestamp that some record in [start, end) has, so
  // that a search for the largest timestamp can skip lower ones. The second returns the file position at which a search
  // for `timestamp` begins.
  static Timestamp latest_indexed_timestamp(const SegmentIndexes& indexes, Offset start, Offset end);
  static int64_t search_start(const SegmentIndexes& indexes, Timestamp timestamp);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] bool is_throttled() const override { return true; }

  [[nodiscard]] const RecordSearch& search() const { return search_; }
  // Returns nothing if no record is at or after the timestamp. The result is meaningless if the search has failed.
  [[nodiscard]] const std::optional<Found>& found() const { return search_.found(); }
  [[nodiscard]] bool has_failed() const {
    return error_.has_value() || damage_.has_value() || search_.failed() != RecordSearch::Failed::no;
  }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }
  [[nodiscard]] const std::optional<std::string>& damage() const { return damage_; }
  // Returns the segment in which the search ended.
  [[nodiscard]] const SegmentSummary& damaged_segment() const { return parts_[part_].summary; }
  [[nodiscard]] uint64_t generation() const { return generation_; }

 private:
  Step begin_part(Part& part);
  Step search_chunk(const Part& part);

  Disk& disk_;
  Marks& marks_;
  std::string directory_;
  std::vector<Part> parts_;
  RecordSearch search_;
  uint64_t generation_;
  size_t part_ = 0;
  std::optional<ChunkChecksums> checksums_;
  int64_t position_ = 0;
  BytesBuffer buffer_;
  DecompressionScratch scratch_;
  std::optional<IoError> error_;
  std::optional<std::string> damage_;
};

}  // namespace ottla
