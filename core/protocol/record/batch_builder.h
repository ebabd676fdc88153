// Writes batches.
//
//   BatchBuilder builder;                       // keep it: it reuses its buffers and codecs for every batch
//   builder.start({.compression = CompressionType::lz4}, out);
//   builder.append({.timestamp = now, .key = key, .value = value});
//   builder.finish();                           // out has grown by one batch
//
// Records of an uncompressed batch are written to their final place. Others are gathered first, and finish() compresses
// them. Nobody else may touch `out` between start() and finish(). In steady state this allocates only when `out` must
// grow, and what the snappy library allocates for each block.
//
// The caller must make sure that everything fits the format; anything else asserts. Before it appends, it checks a
// record with record_size_max() and the batch with uncompressed_size(). A batch may have limits::kBatchSizeMax bytes
// (kBatchUncompressedSizeMax if it will be compressed). Offset deltas and the record count must fit an int32.
#pragma once

#include <memory>
#include <optional>
#include <span>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/compression.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla {

struct BatchOptions {
  Offset base_offset{0};
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  CompressionType compression = CompressionType::none;
  std::optional<int32_t> compression_level = std::nullopt;
  ProducerId producer_id = kNoProducer;
  ProducerEpoch producer_epoch = kNoProducerEpoch;
  Sequence base_sequence = kNoSequence;
  bool transactional = false;
  bool control = false;
  std::optional<Timestamp> log_append_time = std::nullopt;  // becomes every record's timestamp
  std::optional<Timestamp> delete_horizon = std::nullopt;   // takes the place of the base timestamp
  std::optional<Timestamp> base_timestamp = std::nullopt;   // absent: the first record's
};

struct RecordToAppend {
  Timestamp timestamp;
  std::optional<BytesView> key = std::nullopt;
  std::optional<BytesView> value = std::nullopt;
  std::span<const HeaderView> headers = {};
};

class BatchBuilder {
 public:
  void start(const BatchOptions& options, BytesBuffer& out);
  // Appends at the offset after the last record's.
  void append(const RecordToAppend& record) { append_at(next_offset(), record); }
  // Appends at a given offset above the last record's, because compaction leaves gaps.
  void append_at(Offset offset, const RecordToAppend& record);
  // Appends a record of another batch with its headers, at its own offset.
  void append_copy(const RecordView& record);
  // Raises the last offset of the batch. Compaction keeps it, and with it the sequence, even if the last records are
  // gone.
  void reserve_last_offset(Offset last_offset);
  // Completes the batch, which must have a record, and returns its bytes: a view into `out`.
  BytesView finish();
  // Drops the batch and leaves `out` as it was before start().
  void abandon();

  [[nodiscard]] int32_t record_count() const { return record_count_; }
  [[nodiscard]] Offset next_offset() const { return options_.base_offset + next_offset_delta_; }
  // The exact size of the batch if it were not compressed.
  [[nodiscard]] size_t uncompressed_size() const;
  // The most that this record can add to uncompressed_size().
  static size_t record_size_max(const RecordToAppend& record);

 private:
  void write_header(uint8_t* to) const;
  uint8_t* begin_record(Offset offset, Timestamp timestamp, size_t rest_size);
  [[nodiscard]] BytesBuffer& records() { return options_.compression == CompressionType::none ? *out_ : plain_; }

  BatchOptions options_;
  BytesBuffer* out_ = nullptr;  // null between batches
  size_t start_ = 0;            // where the batch begins in out_
  BytesBuffer plain_;           // records that are to be compressed
  std::unique_ptr<Compressor> compressors_[kCompressionTypeCount];

  int32_t record_count_ = 0;
  int64_t next_offset_delta_ = 0;
  int32_t last_offset_delta_ = -1;
  Timestamp base_timestamp_;
  Timestamp max_timestamp_;
};

// Appends only the header of `original` to `out`. Compaction leaves this of a batch that lost all its records, if its
// producer's sequence must be remembered. `original` must not lie in `out`.
void append_emptied_batch(const BatchView& original, BytesBuffer& out);

// Returns a batch without records that ends at `end`. It takes a log, or a consumer, past offsets that have no batches.
Bytes make_empty_batch(Offset end, LeaderEpoch epoch = kNoLeaderEpoch);

}  // namespace ottla
