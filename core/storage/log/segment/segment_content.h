// Everything that is derived from a segment's batches: its end, timestamps, indexes and checksums. Both an append and
// recovery's scan grow it batch by batch, so they come to the same result.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_format.h"
#include "core/storage/log/files/aborted_index.h"
#include "core/storage/log/files/checksums.h"
#include "core/storage/log/files/offset_index.h"
#include "core/storage/log/files/time_index.h"
#include "core/storage/log/journal/log_manifest.h"

namespace ottla {

struct SegmentIndexes {
  explicit SegmentIndexes(Offset base) : offsets(base), times(base) {}
  OffsetIndex offsets;
  TimeIndex times;
  AbortedIndex aborted;
};

// The fields of a batch's header, as it is stored in the file.
struct StoredBatchHeader {
  // A batch's own checksum leaves out this many bytes at the start of the batch.
  static constexpr size_t kUncheckedSize = batch_format::kAttributes;

  Offset base_offset;
  Offset last_offset;
  Timestamp largest = Timestamp::none();
  // These are the first kUncheckedSize bytes of the batch.
  BytesView unchecked;
  uint32_t crc = 0;
  int64_t size = 0;
  // A batch has no records if compaction has removed all of them.
  bool has_records = true;

  // `header` must hold at least a whole batch header.
  static StoredBatchHeader of(BytesView header);
};

class SegmentContent {
 public:
  // Describes an empty segment, whose indexes grow with each append.
  explicit SegmentContent(Offset base);
  // Describes a segment from its recorded summary, without loading its indexes.
  explicit SegmentContent(const SegmentSummary& summary);

  // Adds the next batch, and an index entry if more than `index_interval` bytes came since the last one.
  void append(const StoredBatchHeader& batch, int64_t index_interval);
  void append_aborted(const AbortedTransaction& aborted) { indexes_->aborted.append(aborted); }
  // Ends the time index with the largest timestamp. Call it before the index files are written.
  void complete_time_index();

  [[nodiscard]] Offset base() const { return base_; }
  // Returns the offset after the segment's last batch.
  [[nodiscard]] Offset end() const { return end_; }
  [[nodiscard]] int64_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] Timestamp first_timestamp() const { return first_timestamp_; }
  [[nodiscard]] Timestamp largest_timestamp() const { return largest_timestamp_; }
  // Returns the last offset of the first batch that has the largest timestamp. Returns -1 if no record is left. The
  // largest timestamp then comes from emptied batches, which retention needs and a search does not.
  [[nodiscard]] Offset largest_timestamp_offset() const { return largest_timestamp_offset_; }

  // Returns null while the indexes are not in memory.
  [[nodiscard]] const SegmentIndexes* indexes() const { return indexes_.get(); }
  void set_indexes(std::unique_ptr<SegmentIndexes> indexes) { indexes_ = std::move(indexes); }
  [[nodiscard]] std::unique_ptr<SegmentIndexes> take_indexes() { return std::move(indexes_); }
  void drop_indexes() { indexes_.reset(); }

  [[nodiscard]] const ChunkChecksums& checksums() const { return checksums_; }
  [[nodiscard]] const FileChecksum& index_checksum() const { return index_checksum_; }
  [[nodiscard]] const FileChecksum& time_index_checksum() const { return time_index_checksum_; }
  [[nodiscard]] const FileChecksum& aborted_index_checksum() const { return aborted_index_checksum_; }
  void set_file_checksums(const FileChecksum& index, const FileChecksum& time_index, const FileChecksum& aborted_index);

  [[nodiscard]] SegmentSummary summary() const;
  [[nodiscard]] SegmentEntry entry(uint32_t snapshot_crc) const {
    return {.base = base_,
            .end = end_,
            .size = size_,
            .largest_timestamp = largest_timestamp_,
            .crc = checksums_.crc(),
            .snapshot_crc = snapshot_crc};
  }

 private:
  Offset base_;
  Offset end_;
  int64_t size_ = 0;
  // Counts the bytes since the last entry of the offset index.
  int64_t unindexed_size_ = 0;
  Timestamp first_timestamp_ = Timestamp::none();
  Timestamp largest_timestamp_ = Timestamp::none();
  Offset largest_timestamp_offset_{-1};
  std::unique_ptr<SegmentIndexes> indexes_;
  ChunkChecksums checksums_;
  // These are the checksums of the index files as they were last written.
  FileChecksum index_checksum_;
  FileChecksum time_index_checksum_;
  FileChecksum aborted_index_checksum_;
};

}  // namespace ottla
