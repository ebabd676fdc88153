#include "core/replication/replica/replica_table.h"

#include <algorithm>
#include <utility>

namespace ottla {

Replica& ReplicaTable::add(Log& log, const TopicId& topic) {
  if (free_slots_.empty()) {
    free_slots_.push_back(slots_.size());
    slots_.emplace_back();
  }
  const size_t slot = free_slots_.back();
  free_slots_.pop_back();
  slots_[slot] = {.position = replicas_.size(), .disconnects_seen = disconnect_count_};
  Replica& replica = *replicas_.emplace_back(std::make_unique<Replica>(context_, log, topic, slot));
  by_partition_[{topic, log.partition().partition}] = &replica;
  by_number_[log.number()] = &replica;
  return replica;
}

void ReplicaTable::destroy(LogNumber number) {
  Replica* replica = find(number);
  if (replica == nullptr) return;
  replica->mark_changed();
  by_partition_.erase({replica->topic_id(), replica->partition().partition});
  by_number_.erase(number);
  free_slots_.push_back(replica->slot());
  const size_t position = slots_[replica->slot()].position;
  std::swap(replicas_[position], replicas_.back());
  slots_[replicas_[position]->slot()].position = position;
  replicas_.pop_back();
}

Replica* ReplicaTable::find(LogNumber number) {
  Replica** replica = by_number_.find(number);
  return replica == nullptr ? nullptr : apply_disconnects(*replica);
}

Replica* ReplicaTable::find(const TopicIdPartition& partition) {
  Replica** replica = by_partition_.find(partition);
  return replica == nullptr ? nullptr : apply_disconnects(*replica);
}

const Replica* ReplicaTable::peek(const TopicIdPartition& partition) const {
  const auto* replica = by_partition_.find(partition);
  return replica == nullptr ? nullptr : *replica;
}

void ReplicaTable::disconnect(BrokerId peer, TurnBudget& budget) {
  disconnects_[peer] = ++disconnect_count_;
  to_disconnect_ = replicas_.size();
  continue_disconnecting(budget);
}

// The walk goes backwards, so that it misses no replica that takes the position of a destroyed one.
void ReplicaTable::continue_disconnecting(TurnBudget& budget) {
  to_disconnect_ = std::min(to_disconnect_, replicas_.size());
  for (; to_disconnect_ > 0 && budget.has_left(); budget.spend(1)) apply_disconnects(replicas_[--to_disconnect_].get());
  if (to_disconnect_ == 0) disconnects_.clear();
}

Replica* ReplicaTable::apply_disconnects(Replica* replica) {
  if (disconnects_.empty()) return replica;
  const uint64_t seen = std::exchange(slots_[replica->slot()].disconnects_seen, disconnect_count_);
  for (const auto& [peer, count] : disconnects_) {
    if (count > seen) replica->on_disconnect(peer);
  }
  return replica;
}

}  // namespace ottla
