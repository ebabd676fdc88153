// Fetches and checks a part of a segment that comes from the disk, before the loop serves it: the indexes, if they are
// not in memory, and the chunks around the place that a reader wants. Each step reads one chunk.
//
// Chunks are compared with the checksums in the side file, which cover every byte. A missing or wrong index file is no
// damage: the job rebuilds it from the batches, after it has checked all of them.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/storage/log/marks.h"
#include "core/storage/log/producer_replay.h"
#include "core/storage/log/segment/segment_content.h"
#include "core/storage/log/segment/segment_scan.h"

namespace ottla {

class ColdRead final : public Job {
 public:
  static constexpr std::string_view kName = "cold read";

  struct Input {
    Disk* disk = nullptr;
    Marks* marks = nullptr;
    std::string directory;
    // If `file` is null, the job opens the segment's file.
    FilePtr file;
    uint64_t generation = 0;
    SegmentSummary summary;
    // The segment's chunk checksums are passed in, because rebuilding them from its summary would cost more than the
    // read.
    ChunkChecksums checksums;
    bool has_indexes = false;
    // If the indexes are in memory, the search for the offset begins at this file position.
    int64_t floor = 0;
    Offset offset;
    // The reader will take about this many bytes.
    int64_t size_max = 0;
    // If this position is set, the job is a scrub, which checks size_max bytes from there on.
    std::optional<int64_t> scrub_start;
    int64_t index_interval = 4096;
    // This is the checksum of the producer snapshot at the segment's base offset, or 0 if there is no snapshot.
    uint32_t snapshot_crc = 0;
  };
  explicit ColdRead(Input input) : input_(std::move(input)), position_(input_.floor) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] bool is_throttled() const override { return true; }

  [[nodiscard]] const SegmentSummary& summary() const { return input_.summary; }
  [[nodiscard]] bool is_scrub() const { return input_.scrub_start.has_value(); }
  [[nodiscard]] uint64_t generation() const { return input_.generation; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }
  [[nodiscard]] const std::optional<std::string>& damage() const { return damage_; }
  // Returns a position in the first chunk that the job has not verified.
  [[nodiscard]] int64_t position() const { return position_; }
  [[nodiscard]] const std::vector<std::pair<int64_t, int64_t>>& verified() const { return verified_; }
  // Returns the indexes that the job has read or rebuilt, or null if they were in memory already.
  [[nodiscard]] std::unique_ptr<SegmentIndexes> take_indexes() { return std::move(indexes_); }
  [[nodiscard]] bool rebuilt() const { return rebuilt_; }

 private:
  Step load_indexes();
  Step check_chunk();
  Step rebuild();
  struct Loaded {
    std::optional<IoError> error = std::nullopt;
  };
  std::optional<Loaded> load_producers();
  Step fail(IoError error);
  Step report_damage(std::string what);

  enum class Phase : uint8_t { indexes, chunks, rebuilding };

  Input input_;
  Phase phase_ = Phase::indexes;
  ProducerState producers_;
  std::optional<ProducerReplay> replay_;
  std::optional<SegmentScan> scan_;
  std::unique_ptr<SegmentIndexes> indexes_;
  // A valid aborted index is kept here while the other indexes are rebuilt.
  std::optional<AbortedIndex> aborted_;
  bool rebuilt_ = false;
  int64_t position_;
  int64_t end_ = 0;
  BytesBuffer buffer_;
  std::vector<std::pair<int64_t, int64_t>> verified_;
  std::optional<IoError> error_;
  std::optional<std::string> damage_;
};

}  // namespace ottla
