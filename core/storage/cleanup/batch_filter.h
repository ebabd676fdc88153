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

// Describes a producer that the log still remembers. Compaction must keep its last batches. Otherwise a replica that
// reads nothing but the log would not recognize their retries. If the last batch may still be truncated, the batch
// before it must stay too.
struct LastRecordOfProducer {
  // This is the last offset of the producer's last data batch, or -1 if the producer is known only from markers.
  Offset last_offset{-1};
  ProducerEpoch epoch = kNoProducerEpoch;
  // If the producer's last data batch is unknown, all its batches are kept.
  bool last_unknown = false;
  // The producer may also retry its batches from this offset on, unless their transaction has ended. The value is -1 if
  // there are no such batches.
  Offset window_start{-1};
};
using LastRecordsOfProducers = HashMap<ProducerId, LastRecordOfProducer>;

struct FilterOptions {
  Timestamp now = Timestamp::none();
  int64_t delete_retention_ms = 0;
  // The offset map has the keys below this offset. A batch that reaches this offset stays as it is, because its records
  // may not be the newest.
  Offset mapped_end;
  // A follower is still replicating from this offset. Tombstones and markers from here on are kept, because a replica
  // that has a value must also get its tombstone.
  Offset read_from{INT64_MAX};
  // The ages are the time that a test has added to the log's records by advancing the cluster's clock.
  RecordAges ages{};
  int64_t min_compaction_lag_ms = 0;
  // Compaction rejects a compressed batch with record_too_large if one of its records exceeds this size.
  int32_t record_size_max = INT32_MAX;
};

struct FilterCounts {
  uint64_t records_read = 0;
  uint64_t records_kept = 0;
  uint64_t batches_read = 0;
  uint64_t batches_verbatim = 0;
  bool has_kept_tombstones = false;
  // This is the offset after the last tombstone or marker that was dropped.
  Offset removed_tombstones_end{};
};

class BatchFilter {
 public:
  BatchFilter(const OffsetMap& keys, CompactionTransactions& transactions, const LastRecordsOfProducers& producers,
              const FilterOptions& rules, Marks& marks)
      : keys_(keys), transactions_(transactions), producers_(producers), rules_(rules), marks_(marks) {}

  struct Outcome {
    // The kept bytes point into `out`. They are empty if the batch is dropped.
    BytesView kept;
    // If an abort marker stays in the log, this is its entry for the aborted index.
    std::optional<AbortedTransaction> still_aborted;
    bool verbatim = false;
  };
  // Filters one batch. Batches must be validated, and must come in the order of their offsets. The result may be larger
  // than the original batch, up to `size_max`. A batch whose records cannot be read is damaged, and is rejected.
  Result<Outcome, BatchError> apply(const BatchView& batch, size_t size_max, BytesBuffer& out);

  [[nodiscard]] const FilterCounts& counts() const { return counts_; }

 private:
  struct RecordScan {
    int32_t kept = 0;
    // The flag is set if a tombstone is among the records that compaction keeps.
    bool has_tombstone = false;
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
  // Has a flag for each record of the current batch, which says whether compaction keeps the record.
  std::vector<bool> kept_;
};

// Appends a placeholder batch. It has the offsets, leader epoch and largest timestamp from `header`, but no records,
// producer or transaction. A placeholder ends a compacted segment whose last records are gone. The segment's end offset
// is then stored in its own bytes and need not be taken from the next segment's name. Placeholders also mark the bounds
// of leader epochs.
BytesView append_placeholder(BytesView header, BytesBuffer& out);

}  // namespace ottla
