#include "core/sim/lab/topic_history.h"

#include <algorithm>

namespace ottla::sim {

const PartitionImage* TopicHistory::find() const {
  return image_ == nullptr ? nullptr : image_->find_partition(partition_.topic, partition_.partition);
}

void TopicHistory::trace_change(const PartitionImage& image) const {
  std::vector<std::string> isr;
  for (const BrokerId node : image.isr()) isr.push_back(std::to_string(node.value()));
  const std::string leader =
      image.leader == kNoBroker ? "has no leader" : "is led by node " + std::to_string(image.leader.value());
  world_.world().trace().record(partition_.text(), leader + " in epoch " + std::to_string(image.leader_epoch.value()) +
                                                       "; ISR: " + join_list(isr));
}

void TopicHistory::sample(BrokerId node) {
  if (!world_.has_begun()) return;
  if (world_.image() != image_) return sample_all();
  record_state(node);
}

void TopicHistory::sample_all() {
  if (!world_.has_begun()) return;
  const PartitionImage* before = find();
  const int32_t known = before == nullptr ? -1 : before->partition_epoch;
  const ImagePtr kept = std::exchange(image_, world_.image());
  const PartitionImage* now = find();
  if (world_.world().trace().on() && now != nullptr && now->partition_epoch != known) trace_change(*now);
  for (size_t i = 1; i <= world_.node_count(); ++i) record_state(BrokerId(static_cast<int32_t>(i)));
}

// What lies on the disk of a node that does not run stays as it was.
void TopicHistory::record_state(BrokerId node) {
  const PartitionImage* image = find();
  const auto before = last_.find(node);
  if (before == last_.end() && (image == nullptr || !image->has_replica(node))) return;
  State now = before == last_.end() ? State() : before->second;
  now.in_isr = image != nullptr && std::ranges::find(image->isr(), node) != image->isr().end();
  now.alive = world_.machine(node).running();
  now.role = now.alive ? Role::starting : Role::none;
  const Replica* replica = now.alive ? BrokerView(world_.machine(node).broker()).replica(partition_) : nullptr;
  if (replica != nullptr && replica->ready()) {
    leader_log_.sample(world_.machine(node), *replica);
    now = {.alive = true,
           .role = replica->is_leader() ? Role::leader : Role::follower,
           .epoch = replica->leader_epoch(),
           .log_start = replica->log_start(),
           .log_end = replica->log_end(),
           .synced_end = replica->log().durability.synced_end(),
           .high_watermark = replica->high_watermark(),
           .in_isr = now.in_isr};
  } else if (replica != nullptr && replica->state() == ReplicaState::failed) {
    now.role = Role::failed;
  }
  if (before != last_.end() && before->second == now) return;
  last_[node] = now;
  rows_.push_back({world_.now(), node, now});
}

void TopicHistory::add(Table& table, const Row& row) {
  constexpr const char* kRoles[] = {"none", "starting", "follower", "leader", "failed"};
  const State& state = row.state;
  table.add(ms_of(row.at), row.node, state.alive, kRoles[static_cast<size_t>(state.role)], state.epoch, state.log_start,
            state.log_end, state.synced_end, state.high_watermark, state.in_isr);
}

Table TopicHistory::table() const {
  using Kind = Table::Kind;
  Table table({{"ms", Kind::decimal},
               {"node", Kind::integer},
               {"alive", Kind::boolean},
               {"role", Kind::text},
               {"epoch", Kind::integer},
               {"log_start", Kind::integer},
               {"log_end", Kind::integer},
               {"synced_end", Kind::integer},
               {"high_watermark", Kind::integer},
               {"in_isr", Kind::boolean}});
  for (const Row& row : rows_) add(table, row);
  for (const auto& [node, state] : last_) add(table, {world_.now(), node, state});
  return table;
}

}  // namespace ottla::sim
