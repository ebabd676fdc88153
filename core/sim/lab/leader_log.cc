#include "core/sim/lab/leader_log.h"

#include "core/sim/lab/stored_log.h"
#include "core/sim/world/invariants/stored_replica.h"

namespace ottla::sim {

void LeaderLog::sample(SimMachine& machine, const Replica& replica) {
  if (!replica.is_leader() || replica.leader_epoch() < epoch_) return;
  const bool is_new_leader = std::exchange(epoch_, replica.leader_epoch()) != replica.leader_epoch();
  if (!is_new_leader && replica.log_end() == end_) return;
  end_ = replica.log_end();
  while (!records_.empty() && records_.rbegin()->first >= end_) drop(records_.rbegin()->first);

  // Compaction may have rewritten a segment that is no longer the active one.
  const Offset active = replica.log().segments.active().base();
  const bool continues = std::exchange(segment_, active) == active && !is_new_leader;
  if (!continues) position_ = 0;
  const std::string active_name = replica.log().segments.active().file_name();
  DecompressionScratch scratch;
  const auto read = [&](const BatchView& batch, const BatchPlace& place) {
    if (batch.base_offset() >= end_) return;
    if (place.path.ends_with(active_name)) position_ = place.position + static_cast<int64_t>(batch.size());
    RecordIterator records(batch, scratch);
    for (RecordView record; records.next(record).value_or(false);)
      keep(record.offset(), batch.attributes().control() ? "" : unpadded(record.value().value_or(BytesView())));
  };
  peek_stored_batches(machine, replica.partition(), read, continues ? active : Offset(0), position_);
}

// After an unclean election, the new leader may have another record at this offset.
void LeaderLog::keep(Offset offset, std::string value) {
  if (const auto known = records_.find(offset); known != records_.end()) {
    if (known->second == value) return;
    drop(offset);
  }
  values_.insert(value);
  records_.emplace(offset, std::move(value));
}

void LeaderLog::drop(Offset offset) {
  values_.erase(values_.find(records_.extract(offset).mapped()));
  ++revision_;
}

}  // namespace ottla::sim
