// Acquires the records of one share-partition from its log, and finds the bytes that carry them.
//
// The acquirer walks over batch headers, starting at the lowest available offset. It finishes transaction markers,
// aborted batches and compacted offsets without delivering them. The response normally carries one slice of the log. If
// less than a quarter of that slice is acquired, new batches are built from only the acquired records. The last source
// batch then stays unpacked for the next fetch.
#pragma once

#include <optional>
#include <vector>

#include "core/broker/shares/share_context.h"
#include "core/broker/shares/slice_reader.h"
#include "core/protocol/record/unpacked_batch.h"
#include "core/storage/log/read/batch_header_iterator.h"

namespace ottla {

// The limits on what can still be added to a ShareFetch response.
struct ShareFetchLimits {
  ShareSessionId session{0};
  SharePartition::Demand demand;
  // The first batch of a response may exceed the size that is left.
  int64_t size_left = 0;
};

struct Acquisition {
  // The ranges are empty if no records are available, or if offsets were only skipped.
  std::vector<UnfinishedRange> ranges;
  SaveSequence save = 0;
  FileSlice slice;
  // If there is no slice, these bytes hold the records. They are valid until the broker's next acquisition.
  BytesView bytes;
};

class RecordAcquirer {
 public:
  // The log must not be truncated while this object lives.
  RecordAcquirer(ShareContext& context, SharePartition& state, bool skips_aborted)
      : context_(context),
        state_(state),
        skips_aborted_(skips_aborted),
        reader_(context.cold_reads, context.remote_reader) {}
  ~RecordAcquirer() { drop_unpacked(); }
  RecordAcquirer(const RecordAcquirer&) = delete;
  RecordAcquirer& operator=(const RecordAcquirer&) = delete;

  // Acquires records below `end`, with a bounded amount of work per call. The caller must already have skipped all
  // offsets below the log start.
  Result<Acquisition, ReadStop> acquire(Replica& replica, Offset end, ShareFetchLimits& limits, TurnBudget& budget);

 private:
  using Header = BatchHeaderIterator::Header;

  bool acquire_unpacked(Offset first, ShareFetchLimits& limits, Acquisition& found);
  Result<void, ReadStop> walk(Replica& replica, SharePartition::Offsets offsets, ShareFetchLimits& limits,
                              Acquisition& found);
  bool take(const Header& batch, ShareFetchLimits& limits, Acquisition& found);
  Result<bool, ReadStop> is_deliverable(Log& log, const remote::Block* block, const Header& batch, Offset end);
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
  // The average record size in the latest batch, or 0 before the first batch. It is used to estimate how much to read.
  int64_t record_size_ = 0;

  std::optional<UnpackedBatch> unpacked_;
  // The header of the unpacked batch, with its offsets narrowed to the records that are still held.
  Header unpacked_header_;
  // The base offset of the latest batch that could not be unpacked.
  Offset too_large_{-1};

  SharePartition::Offsets aborted_known_;
  // The aborted transactions that overlap the offsets in aborted_known_.
  std::vector<AbortedTransaction> aborted_;

  // The members below are valid only during one acquire() call. batches_ lists the batches with acquired records, and
  // acquired_size_ estimates the size of those records.
  std::vector<Header> batches_;
  int64_t acquired_size_ = 0;
  int64_t work_ = 0;
  std::vector<UnpackedBatch::Run> runs_;
};

}  // namespace ottla
