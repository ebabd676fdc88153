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
  // `aborted`: all aborted transactions that touch the part to be walked.
  explicit CompactionTransactions(std::vector<AbortedTransaction> aborted);

  // Takes a batch of data. True when it belongs to an aborted transaction.
  [[nodiscard]] bool on_data_batch(const BatchView& batch);

  struct Marker {
    bool discardable = false;
    // The transaction's entry in the aborted index, which stays because some of the data was seen.
    std::optional<AbortedTransaction> still_aborted;
  };
  // Takes a control batch. `type` is nothing when the batch has no record any more.
  [[nodiscard]] Marker on_control_batch(const BatchView& batch, std::optional<ControlRecordType> type);

 private:
  struct Aborted {
    AbortedTransaction entry;
    bool observed = false;
  };
  void advance(Offset offset);

  std::vector<AbortedTransaction> pending_;  // not begun yet; by first offset, the next one last
  HashMap<ProducerId, Aborted> aborted_;     // open where the walk is
  HashSet<ProducerId> committed_;            // the same, of those whose data was seen
};

}  // namespace ottla
