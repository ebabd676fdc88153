// A batch whose records are decompressed and indexed, so that small batches with a few of them are cheap to make.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/decompression_scratch.h"

namespace ottla {

class UnpackedBatch {
 public:
  // `stored` is one batch. Returns nothing if it is damaged, or decompresses to more than `size_max` bytes.
  static std::optional<UnpackedBatch> of(const Bytes& stored, DecompressionScratch& scratch, size_t size_max);

  // The offset of the first record from `offset` on. Compaction may have removed some.
  [[nodiscard]] std::optional<Offset> first_record(Offset offset) const;

  struct Run {
    BytesView bytes;  // valid as long as this object
    int32_t count;
  };
  [[nodiscard]] Run records(Offset first, Offset end) const;
  // Appends an uncompressed batch with these ascending runs, or nothing if they are empty. It is the batch that
  // compaction would leave: offsets, timestamps, headers and the producer are the original's.
  void append_batch(std::span<const Run> runs, BytesBuffer& out) const;

  // Keeps only the records from `first` on that fit into `size` bytes, and returns the offset after the last of them.
  Offset shrink(Offset first, size_t size);
  [[nodiscard]] size_t memory_size() const { return records_.size() + index_.capacity() * sizeof(Entry); }

 private:
  struct Entry {
    Offset offset;
    size_t position;
  };
  [[nodiscard]] std::vector<Entry>::const_iterator find(Offset offset) const;

  std::array<uint8_t, batch_format::kHeaderSize> header_{};
  Bytes records_;
  std::vector<Entry> index_;
};

}  // namespace ottla
