// A file of a log, and what is known of it. The file has batches from a base offset on, one after the other, as clients
// sent them.
//
// No bytes of the file are ever reused in place: readers may read a slice at any later time, and the kernel's sendfile
// reads even after it has returned. So a segment only grows. A truncation shortens the file only if no reader has a
// slice of those bytes. Otherwise the file stays as it is, and the segment ends before its file does (size() is below
// the file's size). The journal has the segment's size, and an import ends it at the next one's base.
//
// Bytes that this process wrote or checked are "verified". The others were written by an earlier process and may be
// corrupt, so a ColdRead job checks them first. Verified bytes can leave the page cache, and come back damaged with the
// pages that the kernel reads ahead for a job. So they are served at once only while they are "resident" as well: no
// job has read near them since.
//
// The active segment's indexes are always in memory; a closed segment's from when they are read until they are dropped.
// The index files are written when a segment closes, and at a clean shutdown. They may be missing or wrong: the batches
// are the truth.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "core/foundation/model/ids.h"
#include "core/foundation/model/limits/units.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/segment/byte_ranges.h"
#include "core/storage/log/segment/file_pool.h"
#include "core/storage/log/segment/latest_batches.h"
#include "core/storage/log/segment/segment_content.h"

namespace ottla {

// A segment that a job found or made, on its way to the loop.
struct LoadedSegment {
  SegmentContent content;
  // A segment is verified if this process has checked every byte of it.
  bool verified = false;
  // A segment is sealed if its index files are written, and the side file lists them.
  bool sealed = false;
  uint32_t snapshot_crc = 0;
};

class Segment {
 public:
  // Makes a new segment, whose empty file was just created.
  explicit Segment(Offset base) : content_(base) {}
  explicit Segment(LoadedSegment loaded)
      : snapshot_crc(loaded.snapshot_crc), content_(std::move(loaded.content)), sealed_(loaded.sealed) {
    if (loaded.verified) verify(0, content_.size());
  }

  [[nodiscard]] const SegmentContent& content() const { return content_; }
  [[nodiscard]] SegmentContent& content() { return content_; }
  [[nodiscard]] Offset base() const { return content_.base(); }
  [[nodiscard]] Offset end() const { return content_.end(); }
  [[nodiscard]] int64_t size() const { return content_.size(); }
  [[nodiscard]] bool empty() const { return content_.empty(); }
  [[nodiscard]] SegmentEntry entry() const { return content_.entry(snapshot_crc); }

  // Must be called when a batch was written at the end of the segment.
  void append(const StoredBatchHeader& batch, int64_t index_interval) {
    const int64_t start = content_.size();
    content_.append(batch, index_interval);
    latest_.add(base(), batch.base_offset, batch.last_offset, start);
    verify(start, content_.size());
    sealed_ = false;
  }

  // Returns the position of the batch that holds `offset`, or of the first batch after it. Only batches that this
  // process wrote recently are found.
  [[nodiscard]] std::optional<int64_t> find_latest(Offset offset) const { return latest_.find(base(), offset); }
  // Verified bytes were written or checked by this process, and resident bytes need no new check before they are
  // served. Both kinds of ranges begin and end at batch boundaries.
  [[nodiscard]] const ByteRanges& verified() const { return verified_; }
  [[nodiscard]] const ByteRanges& resident() const { return resident_; }
  void verify(int64_t start, int64_t end) {
    verified_.add(start, end);
    resident_.add(start, end);
  }
  // Must be called before a job reads these bytes of the file, because they may come from the disk and need a new
  // check.
  void expect_disk_read(int64_t start = 0, int64_t size = INT32_MAX) {
    constexpr int64_t kPageSizeMax = 64 * limits::kKiB;
    constexpr int64_t kReadAheadMax = 16 * limits::kMiB;
    const auto last = content_.checksums().chunk_at(start + std::min<int64_t>(size, INT32_MAX) + kReadAheadMax);
    resident_.remove(chunk_start(chunk_start(start) - kPageSizeMax), last.has_value() ? last->end : this->size());
  }
  void on_damage(int64_t position) {
    verified_.remove(chunk_start(position), size());
    resident_.remove(chunk_start(position), size());
  }
  // Returns the highest file position that any slice given to a reader reaches.
  [[nodiscard]] int64_t served_end() const { return served_end_; }
  void served(int64_t end) {
    if (end > served_end_) served_end_ = end;
  }

  [[nodiscard]] bool sealed() const { return sealed_; }
  void set_sealed(bool sealed) { sealed_ = sealed; }
  // Both flags mean that the file has bytes that no successful sync has covered. `dirty` bytes were written since the
  // last sync round began, and `syncing` bytes are in the running round.
  bool dirty = false;
  bool syncing = false;
  [[nodiscard]] bool is_unsynced() const { return dirty || syncing; }
  // The file may have space reserved up to here (LogAppender::preallocate_ahead). 0 means that none was requested.
  int64_t reserved_end = 0;
  // This is the checksum of the producer snapshot at the segment's base offset, or 0 if there is no snapshot.
  uint32_t snapshot_crc = 0;
  // The flag allows the segments before this one to be released. It is set when the producer snapshot at this segment's
  // base is written, or the disk has refused that snapshot.
  bool may_be_first = false;

  [[nodiscard]] std::string file_name() const { return offset_file_name(base(), kLogSuffix); }

  PooledFile file;

 private:
  [[nodiscard]] int64_t chunk_start(int64_t position) const {
    const auto chunk = content_.checksums().chunk_at(std::max<int64_t>(position, 0));
    return chunk.has_value() ? chunk->start : size();
  }

  SegmentContent content_;
  ByteRanges verified_;
  ByteRanges resident_;
  LatestBatches latest_;
  int64_t served_end_ = 0;
  bool sealed_ = false;
};

}  // namespace ottla
