#include "core/storage/cleanup/compaction_transactions.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace ottla {

CompactionTransactions::CompactionTransactions(std::vector<AbortedTransaction> aborted) : pending_(std::move(aborted)) {
  std::sort(pending_.begin(), pending_.end(), [](const AbortedTransaction& a, const AbortedTransaction& b) {
    return std::tie(a.first_offset, a.last_offset) > std::tie(b.first_offset, b.last_offset);
  });
}

void CompactionTransactions::advance(Offset offset) {
  while (!pending_.empty() && pending_.back().first_offset <= offset) {
    const AbortedTransaction entry = pending_.back();
    pending_.pop_back();
    // The walk began in the middle of the log, and this transaction had ended before.
    if (entry.last_offset < offset) continue;
    aborted_.try_emplace(entry.producer_id, Aborted{entry, false});
  }
}

bool CompactionTransactions::on_data_batch(const BatchView& batch) {
  advance(batch.last_offset());
  if (!batch.attributes().transactional()) return false;
  if (Aborted* aborted = aborted_.find(batch.producer_id())) {
    // An aborted transaction ends at its marker's offset, even if the marker is gone. The next one may be committed.
    if (batch.last_offset() < aborted->entry.last_offset) {
      aborted->observed = true;
      return true;
    }
    aborted_.erase(batch.producer_id());
  }
  committed_.insert(batch.producer_id());
  return false;
}

CompactionTransactions::Marker CompactionTransactions::on_control_batch(const BatchView& batch,
                                                                        std::optional<ControlRecordType> type) {
  advance(batch.last_offset());
  if (!type.has_value()) return {.discardable = true, .still_aborted = std::nullopt};
  const ProducerId producer = batch.producer_id();
  if (*type == ControlRecordType::commit) return {.discardable = !committed_.erase(producer), .still_aborted = {}};
  if (*type != ControlRecordType::abort) return {};
  const Aborted* aborted = aborted_.find(producer);
  Marker marker{.discardable = true, .still_aborted = std::nullopt};
  if (aborted != nullptr && aborted->observed) marker = {.discardable = false, .still_aborted = aborted->entry};
  aborted_.erase(producer);
  // The index does not list this transaction, but its data was seen and an abort marker ends it. So the index is
  // incomplete, and the marker stays.
  if (committed_.erase(producer)) marker.discardable = false;
  return marker;
}

}  // namespace ottla
