// Removes from one batch the records that compaction no longer needs.
//
//   BatchFilter filter(keys, transactions, producers, rules, marks);
//   filter.apply(batch, size_max, out);          // appends the batch, changed or not, or nothing
//
// Offsets never change. A batch keeps its base offset and its last offset, and with that its last sequence, whichever
// records are removed. If all records stay, the batch is copied byte for byte. If some are removed, it is rebuilt with
// the same codec. If all are removed, the batch is dropped, or stays as an empty header where its producer's sequence
// must be remembered.
//
// Tombstones and transaction markers take two passes. The first pass that finds nothing left for them to hide writes
// the delete horizon, now + delete.retention.ms, into the batch. A later pass, at or after the horizon, drops them. A
// reader that began before the first pass and took no longer than that has seen them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/time_advances.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/storage/cleanup/compaction_transactions.h"
#include "core/storage/cleanup/offset_map.h"
#include "core/storage/log/marks.h"

namespace ottla {

// A producer that the log still remembers. Its last batches must stay. Otherwise a replica that reads nothing but the
// log would not recognize their retries. If the last batch may still be truncated, the one before it must stay too.
struct LastRecordOfProducer {
  Offset last_offset{-1};  // of its last batch of data; -1: the producer is known by markers alone
  ProducerEpoch epoch = kNoProducerEpoch;
  bool last_unknown = false;  // the last data batch is unknown, so all are kept
  // It may also send the batches from this offset on again, unless their transaction has ended. -1: there are none.
  Offset window_start{-1};
};
using LastRecordsOfProducers = HashMap<ProducerId, LastRecordOfProducer>;

struct FilterOptions {
  Timestamp now = Timestamp::none();
  int64_t delete_retention_ms = 0;
  // The map has the keys below this offset. A batch that reaches it stays as it is, because its records may not be the
  // newest.
  Offset mapped_end;
  // A follower is still replicating from this offset. A replica that has a value must also get its tombstone.
  Offset read_from{INT64_MAX};
  // For a log whose records a test has aged.
  RecordAges ages{};
  int64_t min_compaction_lag_ms = 0;
  int32_t record_size_max = INT32_MAX;  // a batch with a larger compressed record is rejected with record_too_large
};

struct FilterCounts {
  uint64_t records_read = 0;
  uint64_t records_kept = 0;
  uint64_t batches_read = 0;
  uint64_t batches_verbatim = 0;
  bool has_kept_tombstones = false;
  Offset removed_tombstones_end{};  // after the last tombstone or marker that was dropped
};

class BatchFilter {
 public:
  BatchFilter(const OffsetMap& keys, CompactionTransactions& transactions, const LastRecordsOfProducers& producers,
              const FilterOptions& rules, Marks& marks)
      : keys_(keys), transactions_(transactions), producers_(producers), rules_(rules), marks_(marks) {}

  struct Outcome {
    BytesView kept;  // in `out`; empty when the batch is dropped
    // The marker's entry in the aborted index, where the marker stays.
    std::optional<AbortedTransaction> still_aborted;
    bool verbatim = false;
  };
  // Takes checked batches in the order of their offsets. A result may be larger than its batch was, up to `size_max`. A
  // batch whose records cannot be read is rejected, because it is damaged.
  Result<Outcome, BatchError> apply(const BatchView& batch, size_t size_max, BytesBuffer& out);

  [[nodiscard]] const FilterCounts& counts() const { return counts_; }

 private:
  // The result of a walk over a batch's records.
  struct RecordScan {
    int32_t kept = 0;
    bool has_tombstone = false;  // among those kept
    Timestamp earliest = Timestamp::none();
    size_t uncompressed_size = 0;
  };

  Result<std::optional<ControlRecordType>, BatchErrorKind> control_type(const BatchView& batch);
  Result<RecordScan, BatchError> scan_records(const BatchView& batch);
  [[nodiscard]] Duration added_age(const BatchView& batch) const {
    return rules_.ages.at({batch.leader_epoch(), batch.last_offset()});
  }
  [[nodiscard]] Timestamp new_delete_horizon(const BatchView& batch) const;
  [[nodiscard]] bool should_retain(const BatchView& batch, const RecordView& record);
  void forget(Offset offset) { counts_.removed_tombstones_end = std::max(counts_.removed_tombstones_end, offset + 1); }
  [[nodiscard]] bool is_last_of_producer(const BatchView& batch) const;
  Result<BytesView, BatchError> rebuild(const BatchView& batch, std::optional<Timestamp> horizon, BytesBuffer& out);
  Outcome copy_unchanged(const BatchView& batch, BytesBuffer& out);
  BytesView drop_records(const BatchView& batch, BytesBuffer& out);

  const OffsetMap& keys_;
  CompactionTransactions& transactions_;
  const LastRecordsOfProducers& producers_;
  FilterOptions rules_;
  Marks& marks_;
  FilterCounts counts_;
  DecompressionScratch scratch_;
  BatchBuilder builder_;
  std::vector<bool> kept_;  // for each record of the current batch
};

// Appends a batch that has the offsets, epoch and largest timestamp of the one with this header, and no records,
// producer or transaction. It ends a compacted segment whose last records are gone. The segment's end offset is then
// stored in its own bytes and need not be taken from the next segment's name. It also marks the bounds of leader epochs.
BytesView append_placeholder(BytesView header, BytesBuffer& out);

}  // namespace ottla
