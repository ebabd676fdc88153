// Follows the transactions that compaction meets on its way through a log, in the order of offsets. Data of aborted
// transactions is removed. A marker may be removed once none of the data that it decides is left.
//
// The rule for markers prevents this scenario. A producer writes r and aborts. A pass drops the abort marker
// while r is still in a segment that the pass does not reach, or that a crash brings back. A reader that begins at the
// log's start, such as the producer state of a new replica, meets r without an end: the transaction stays open for
// ever, or r comes back as committed. So a marker is discardable only in a pass that walked over the whole log before
// it and met no batch of its transaction, not even an emptied one. And it is dropped no sooner than delete.retention.ms
// after such a pass.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "core/foundation/base/hash_map.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/control_records.h"
#include "core/storage/log/files/aborted_index.h"

namespace ottla {

class CompactionTransactions {
 public:
  // `aborted` must list all aborted transactions that overlap the part of the log that will be read.
  explicit CompactionTransactions(std::vector<AbortedTransaction> aborted);

  // Takes a data batch. Returns true if the batch belongs to an aborted transaction.
  [[nodiscard]] bool on_data_batch(const BatchView& batch);

  struct Marker {
    bool discardable = false;
    // If some of an aborted transaction's data was seen, its entry in the aborted index must stay.
    std::optional<AbortedTransaction> still_aborted;
  };
  // Takes a control batch. `type` is empty if compaction has already removed the batch's record.
  [[nodiscard]] Marker on_control_batch(const BatchView& batch, std::optional<ControlRecordType> type);

 private:
  struct Aborted {
    AbortedTransaction entry;
    bool observed = false;
  };
  void advance(Offset offset);

  // Compaction has not reached these aborted transactions yet. They are sorted by first offset, with the next one last.
  std::vector<AbortedTransaction> pending_;
  // These aborted transactions are open at the offset that compaction has reached.
  HashMap<ProducerId, Aborted> aborted_;
  // These producers have an open transaction that is not aborted, and whose data was seen.
  HashSet<ProducerId> committed_;
};

}  // namespace ottla
