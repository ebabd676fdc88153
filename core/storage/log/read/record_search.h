// Searches batches for the first record at or after a timestamp, or for the latest one. The caller passes the batches
// in the order of their offsets, from a disk or from a bucket.
#pragma once

#include <algorithm>
#include <atomic>
#include <optional>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/decompression_scratch.h"

namespace ottla {

class BatchView;

enum class TimestampSearch : uint8_t {
  // Finds the first record at or after the given timestamp.
  first,
  // Finds the first record that has the largest timestamp. The given timestamp is a lower bound for the result.
  latest,
};

class RecordSearch {
 public:
  struct Found {
    Offset offset;
    Timestamp timestamp;
    LeaderEpoch epoch = kNoLeaderEpoch;
    friend bool operator==(const Found&, const Found&) = default;
  };
  enum class Failed : uint8_t {
    no,
    malformed,
    // A batch needs more memory than the search has, because it was stored under a larger memory budget.
    exceeds_memory,
    // A record was stored under a higher max.decompressed.message.bytes.
    exceeds_record_size,
  };

  // Searches the offsets [start, end). The search fails at a compressed record above `record_size_max`.
  RecordSearch(TimestampSearch wanted, Timestamp timestamp, Offset start, Offset end, int32_t record_size_max)
      : wanted_(wanted), timestamp_(timestamp), start_(start), end_(end), record_size_max_(record_size_max) {}

  void search(BytesView batches, DecompressionScratch& scratch, const std::atomic<bool>& is_cancelled);
  // Notes that some record within the bounds has this timestamp, so that a search for the latest can skip lower ones.
  void note_timestamp(Timestamp timestamp) {
    if (wanted_ == TimestampSearch::latest) timestamp_ = std::max(timestamp_, timestamp);
  }

  [[nodiscard]] Offset start() const { return start_; }
  [[nodiscard]] Offset end() const { return end_; }
  // Batches whose records all lie below this timestamp need not be searched.
  [[nodiscard]] Timestamp timestamp() const { return timestamp_; }
  // The search is over when it has found the first record, has passed the end, or has failed.
  [[nodiscard]] bool is_over() const { return is_over_; }
  // The result is meaningless if the search has failed.
  [[nodiscard]] const std::optional<Found>& found() const { return found_; }
  [[nodiscard]] Failed failed() const { return failed_; }

 private:
  bool search_batch(const BatchView& batch, DecompressionScratch& scratch);

  TimestampSearch wanted_;
  Timestamp timestamp_;
  Offset start_;
  Offset end_;
  int32_t record_size_max_;
  bool is_over_ = false;
  std::optional<Found> found_;
  Failed failed_ = Failed::no;
};

}  // namespace ottla
