#include "core/sim/lab/recording/replica_copy.h"

#include <utility>

#include "core/protocol/record/control_records.h"
#include "core/protocol/record/record_iterator.h"
#include "core/sim/lab/recording/message_summary.h"
#include "core/sim/world/invariants/stored_replica.h"

namespace ottla::sim {

ReplicaCopy::Change ReplicaCopy::update(Recording& recording, SimMachine& machine, const Log& log, StateObject& state) {
  synced_end_ = log.durability.synced_end();
  const Fingerprint now{log.generation(), log.log_start(), log.log_end(), log.size()};
  const Fingerprint before = std::exchange(seen_, now);
  Change change;
  if (now == before) return change;
  bool has_only_grown = now.generation == before.generation && now.start == before.start && now.end > before.end;
  Entries old;
  if (has_only_grown) has_only_grown = read(recording, machine, log, change) == now.size - before.size;
  if (!has_only_grown) {
    for (const Offset offset : change.appended) entries_.erase(offset);
    old = std::exchange(entries_, {});
    copies_.clear();
    open_.clear();
    segment_ = Offset(0);
    position_ = 0;
    change = {};
    (void)read(recording, machine, log, change);
    change.committed.clear();
    change.aborted.clear();
  }
  for (const auto& [offset, entry] : old) {
    const auto kept = entries_.find(offset);
    if (kept != entries_.end() && kept->second.record == entry.record) continue;
    change.removed[offset] = entry;
    state["log"].erase(std::to_string(offset.value()));
  }
  for (const Offset offset : change.appended) write(offset, state);
  for (const Offset offset : std::exchange(ended_, {})) write(offset, state);
  std::erase_if(change.appended,
                [&](Offset offset) { return old.contains(offset) && !change.removed.contains(offset); });
  return change;
}

// The files of segments that the log has replaced or released may still be there.
int64_t ReplicaCopy::read(Recording& recording, SimMachine& machine, const Log& log, Change& change) {
  int64_t size = 0;
  const auto visit = [&](const BatchView& batch, const BatchPlace&) {
    if (batch.base_offset() < log.segments[0].base() || batch.next_offset() > log.log_end()) return;
    size += static_cast<int64_t>(batch.size());
    add(recording, batch, log.log_start(), change);
  };
  peek_stored_batches(machine, log.partition(), visit, segment_, position_);
  // Each read looks at all names in the folder, also at those of segments that wait for their deletion.
  const SimNode* folder = machine.disk().root().find(log.directory());
  recording.add_work(2 + (folder == nullptr ? 0 : folder->directory->names().size()));
  segment_ = log.segments.active().base();
  position_ = log.segments.active().size();
  return size;
}

void ReplicaCopy::add(Recording& recording, const BatchView& batch, Offset log_start, Change& change) {
  if (batch.attributes().control()) {
    DecompressionScratch scratch;
    RecordView marker;
    if (!RecordIterator(batch, scratch).next(marker).value_or(false) || marker.offset() < log_start) return;
    const auto type = read_control_key(marker.key().value_or(BytesView()));
    const Status status = type.ok() && *type == ControlRecordType::commit ? Status::committed : Status::aborted;
    end_transaction(batch.producer_id(), status, change);
    entries_[marker.offset()] = {.status = status};
    return change.appended.push_back(marker.offset());
  }
  const bool is_open = batch.attributes().transactional();
  for (const auto& [offset, number] : numbered_records(recording, batch.bytes())) {
    if (offset < log_start) continue;
    entries_[offset] = {number, is_open ? Status::open : Status::committed, ++copies_[number] > 1};
    if (is_open) open_[batch.producer_id()].push_back(offset);
    change.appended.push_back(offset);
  }
}

std::vector<RecordNumber> ReplicaCopy::records_between(Offset start, Offset end) const {
  std::vector<RecordNumber> records;
  for (auto entry = entries_.lower_bound(start); entry != entries_.end() && entry->first < end; ++entry) {
    if (entry->second.record != 0) records.push_back(entry->second.record);
  }
  return records;
}

void ReplicaCopy::end_transaction(ProducerId producer, Status status, Change& change) {
  for (const Offset offset : std::exchange(open_[producer], {})) {
    Entry& entry = entries_[offset];
    entry.status = status;
    (status == Status::aborted ? change.aborted : change.committed).push_back(entry.record);
    if (status == Status::aborted && --copies_[entry.record] == 0) copies_.erase(entry.record);
    ended_.push_back(offset);
  }
}

void ReplicaCopy::write(Offset offset, StateObject& state) const {
  const auto found = entries_.find(offset);
  if (found == entries_.end()) return;
  const Entry& entry = found->second;
  StateObject& cell = state["log"][offset.value()];
  if (entry.record == 0) return void(cell.set("marker", entry.status == Status::committed ? "commit" : "abort"));
  cell.set("record", entry.record);
  cell.set("mark", entry.status == Status::open      ? "open"
                   : entry.status == Status::aborted ? "aborted"
                   : entry.is_duplicate              ? "duplicate"
                                                     : "");
}

// What is synced may be missing from the segment, because the journal has it.
ReplicaCopy::Change ReplicaCopy::drop_unsynced(SimMachine& machine, const TopicPartition& partition,
                                               StateObject& state) {
  Offset end = synced_end_;
  peek_stored_batches(machine, partition, [&](const BatchView& batch, const BatchPlace&) {
    if (batch.base_offset() <= end && batch.crc_matches()) end = std::max(end, batch.next_offset());
  });
  Change change;
  for (auto entry = entries_.lower_bound(end); entry != entries_.end(); entry = entries_.erase(entry)) {
    change.removed.insert(*entry);
    state["log"].erase(std::to_string(entry->first.value()));
  }
  seen_ = {.end = std::min(end, seen_.end)};
  return change;
}

}  // namespace ottla::sim
