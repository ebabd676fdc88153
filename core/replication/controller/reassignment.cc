#include "core/replication/controller/reassignment.h"

#include <algorithm>

#include "core/foundation/model/handles/groups.h"
#include "core/foundation/model/handles/transactions.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {

size_t target_replication_factor(const Operation& operation, size_t default_factor, const TopicImage& topic) {
  const auto setting = [&](const settings::IntegerSetting& handle) {
    return static_cast<size_t>(operation.node.get(handle));
  };
  if (topic.name == kOffsetsTopic || topic.name == kSchemasTopic || topic.name == kAuditTopic)
    return setting(settings::kOffsetsTopicReplicationFactor);
  if (topic.name == kTransactionStateTopic) return setting(settings::kTransactionStateLogReplicationFactor);
  return topic.default_replication_factor ? default_factor : 0;
}

void start_reassignment(Operation& operation, ReplicaPlacer& placer, const TopicImage& topic, PartitionIndex index,
                        const std::vector<BrokerId>& wanted, const PartitionChange& flags) {
  const PartitionImage& partition = *topic.find(index);
  Assignment now{.replicas = wanted, .adding = {}, .removing = {}, .directories = {}};
  for (const BrokerId id : wanted) {
    if (!partition.has_replica(id) || contains(partition.adding(), id)) now.adding.push_back(id);
  }
  PartitionChangeBuilder builder(partition, {}, policy_of(operation, topic, partition).min_isr_size);
  for (const BrokerId id : partition.replicas()) {
    if (contains(wanted, id)) continue;
    // A replica that was still being added goes at once, unless it may have what the others have lost.
    const bool may_lead = contains(partition.isr(), id) || contains(partition.elr(), id);
    if (contains(partition.adding(), id) && !may_lead && !needs_unclean_recovery(partition)) {
      remove_replica(builder.now(), id);
      continue;
    }
    now.replicas.push_back(id);
    now.removing.push_back(id);
    // It stays among the added ones, or a cancellation would keep it and raise the replication factor.
    if (contains(partition.adding(), id)) now.adding.push_back(id);
  }
  for (const BrokerId id : now.replicas) {
    const auto known = partition.directory_of(id);
    now.directories.push_back(known.has_value() ? *known : placer.choose_directory(id));
  }
  PartitionChange change = builder.change().value_or(PartitionChange());
  change.assignment = std::move(now);
  // A change of the topic's durability leaves a single replica as it is, so its leader has to report again.
  if (partition.on_disk && partition.replicas().size() == 1) change.on_disk = false;
  change.is_pinned = flags.is_pinned;
  change.has_own_factor = flags.has_own_factor;
  add_change(topic.id, index, change, operation.records);
}

void maybe_complete_reassignment(Operation& operation, const LiveBrokers& live, const TopicImage& topic,
                                 PartitionIndex index) {
  const PartitionImage& partition = *topic.find(index);
  const auto is_settled = [&](BrokerId id) {
    return contains(partition.isr(), id) || contains(partition.removing(), id);
  };
  if (!partition.is_reassigning() || !std::ranges::all_of(partition.adding(), is_settled)) return;
  Assignment after;
  for (const BrokerId id : partition.replicas()) {
    if (contains(partition.removing(), id)) continue;
    after.replicas.push_back(id);
    after.directories.push_back(partition.directory_of(id).value_or(kMigratingDirectory));
  }
  PartitionChangeBuilder builder(partition, live,
                                 effective_min_isr(operation.policy_of(topic).min_isr, after.replicas.size(), 0));
  for (const BrokerId id : partition.removing()) {
    if (!may_remove_replica(builder.now(), id)) return;
    remove_replica(builder.now(), id);
  }
  // With more replicas the partition may need a larger ISR. It must not begin to refuse writes for that.
  const auto in_sync_count = std::ranges::count(builder.now().replicas, true, &ReplicaStatus::in_sync);
  if (!partition.adding().empty() && static_cast<size_t>(in_sync_count) < builder.now().min_isr_size) return;
  builder.elect(false);
  if (builder.now().leader == kNoBroker) return;
  PartitionChange change = builder.change().value_or(PartitionChange());
  if (partition.on_disk && after.replicas.size() == 1) change.on_disk = false;
  change.assignment = std::move(after);
  add_change(topic.id, index, change, operation.records);
}

}  // namespace ottla
