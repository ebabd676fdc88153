// Acquires the records of one share-partition from its log, and finds the bytes that carry them.
//
// It walks over batch headers from the lowest available offset on. Markers, aborted batches and offsets that compaction
// has removed are finished without delivery. The bytes are one slice of the log. If less than a quarter of that slice
// is acquired, new batches are built of only the acquired records. The last source batch then stays unpacked for the
// next fetch.
#pragma once

#include <optional>
#include <vector>

#include "core/broker/share/share_context.h"
#include "core/broker/share/slice_reader.h"
#include "core/protocol/record/unpacked_batch.h"
#include "core/storage/log/read/batch_header_iterator.h"

namespace ottla {

// What a response can still take.
struct ShareFetchLimits {
  ShareSessionId session{0};
  SharePartition::Demand demand;
  int64_t size_left = 0;  // the first batch of a response may be larger
};

struct Acquisition {
  std::vector<UnfinishedRange> ranges;  // none: there is nothing now, or only offsets were skipped
  SaveSequence save = 0;
  FileSlice slice;
  BytesView bytes;  // if there is no slice; valid until the broker's next acquisition
};

class RecordAcquirer {
 public:
  // The log must not be truncated while this object lives.
  RecordAcquirer(ShareContext& context, SharePartition& state, bool skips_aborted)
      : context_(context), state_(state), skips_aborted_(skips_aborted), reader_(context.cold_reads) {}
  ~RecordAcquirer() { drop_unpacked(); }
  RecordAcquirer(const RecordAcquirer&) = delete;
  RecordAcquirer& operator=(const RecordAcquirer&) = delete;

  // Reads below `end`. No offset below the log's start may be available. The work of one call is bounded.
  Result<Acquisition, ReadStop> acquire(Log& log, Offset end, ShareFetchLimits& limits, TurnBudget& budget);

 private:
  using Header = BatchHeaderIterator::Header;

  bool acquire_unpacked(Offset first, ShareFetchLimits& limits, Acquisition& found);
  Result<void, ReadStop> walk(Log& log, SharePartition::Offsets offsets, ShareFetchLimits& limits, Acquisition& found);
  bool take(const Header& batch, ShareFetchLimits& limits, Acquisition& found);
  Result<bool, ReadStop> is_deliverable(Log& log, const Header& batch, Offset end);
  void choose_bytes(Acquisition& found);
  bool rebuild(const Acquisition& found);
  bool unpack(const Header& batch, const FileSlice& bytes);
  void append_unpacked(std::span<const UnfinishedRange> ranges);
  void trim_unpacked();
  void drop_unpacked();

  ShareContext& context_;
  SharePartition& state_;
  const bool skips_aborted_;
  SliceReader reader_;
  int64_t record_size_ = 0;  // in the latest batch, if there was one; it says how much to read

  std::optional<UnpackedBatch> unpacked_;
  Header unpacked_header_;  // with the offsets that are kept
  Offset too_large_{-1};    // the base of the latest batch that could not be unpacked

  SharePartition::Offsets aborted_known_;
  std::vector<AbortedTransaction> aborted_;  // those that touch these offsets

  // Of the current call
  std::vector<Header> batches_;  // with acquired records
  int64_t acquired_size_ = 0;    // an estimate
  int64_t work_ = 0;
  std::vector<UnpackedBatch::Run> runs_;
};

}  // namespace ottla
