// The full check of a batch. Nothing is stored, served or trusted before every byte of it was checked.
//
//   check_append   for a batch from a producer: checks the format and the partition's rules
//   check_stored   for a batch from a leader or the disk: offsets are assigned, and compaction may have left gaps
//
// An uncompressed batch is read in place. A compressed one is streamed through the scratch's buffer of fixed size,
// however large its records are. Neither allocates once the scratch has been used. The checksum is checked first, to
// tell damage from a wrong batch: only a damaged batch is worth sending again.
#pragma once

#include <cstdint>
#include <limits>

#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/protocol/record/record_parser.h"

namespace ottla {

// Sees the records of a batch while they are checked, so that a further rule needs no pass of its own.
class RecordObserver {
 public:
  // `end` is the record's end. It is null, like the record's pointers, if the record is too large to lie in one piece.
  virtual void observe(const record_parser::RecordFields& record, const uint8_t* end) = 0;

 protected:
  ~RecordObserver() = default;
};

// The partition's rules for a producer's batch, beyond the format.
struct AppendConstraints {
  size_t batch_size_max = limits::kBatchSizeMax;  // max.message.bytes
  size_t uncompressed_size_max = limits::kBatchUncompressedSizeMax;
  // max.decompressed.message.bytes. As in Kafka, it bounds a record without its length field, and only in a compressed
  // batch.
  int32_t record_size_max = INT32_MAX;
  bool keys_required = false;  // true if the topic is compacted
  bool zstd_allowed = true;    // false for Produce below version 7
  RecordObserver* observer = nullptr;
  // The bounds of a record's timestamp, which may also be -1. They apply to CreateTime only: a topic that stamps
  // records itself leaves them open.
  Timestamp earliest = Timestamp::from_ms(std::numeric_limits<int64_t>::min());
  Timestamp latest = Timestamp::from_ms(std::numeric_limits<int64_t>::max());

  // Sets the bounds from message.timestamp.before.max.ms and message.timestamp.after.max.ms, which may be as large as
  // an int64.
  void bound_timestamps(Timestamp now, int64_t before_max_ms, int64_t after_max_ms);
};

// Values that validation computed from the records. The header's own values are not trusted.
struct ValidatedBatchInfo {
  int32_t record_count = 0;
  // The latest timestamp of the records, -1 if none has one. The header may have another, which Kafka's broker corrects
  // instead of refusing the batch. We do the same when we append it (batch_patch.h, set_timestamp). For LogAppendTime
  // this is the header's.
  Timestamp max_timestamp = Timestamp::none();
  // The offset delta of the first record that has max_timestamp.
  int32_t max_timestamp_offset_delta = -1;
  size_t records_size = 0;  // uncompressed and without the header
};

Result<ValidatedBatchInfo, BatchError> check_append(const BatchView& batch, const AppendConstraints& rules,
                                                    DecompressionScratch& scratch);

Result<ValidatedBatchInfo, BatchError> check_stored(const BatchView& batch, DecompressionScratch& scratch,
                                                    size_t uncompressed_size_max = limits::kBatchUncompressedSizeMax);

}  // namespace ottla
