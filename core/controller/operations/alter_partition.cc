// AlterPartition: the leader of partitions changes their ISRs, or reports that their disks have all acknowledged
// records. It names the partition epoch that it knows, so a late or duplicate request changes nothing. A leader that
// requests an ISR without itself cannot lead any more, and is replaced if another replica can be elected.
#include "core/controller/operations/operations.h"
#include "core/controller/partition_change.h"
#include "core/controller/replica_placer.h"

namespace ottla::operations {

namespace {

// A replica may join if its leader knows its current broker epoch, and its broker is active.
bool may_join(const MetadataImage& image, const AlterPartition::Replica& replica) {
  const BrokerImage* broker = image.find_broker(replica.id);
  return broker != nullptr && is_active(image, replica.id) && may_add_to_isr(replica.epoch, broker->epoch);
}

// The leader's log has failed. It may lack anything, so it counts as lost until it has caught up.
ErrorCode replace_leader(Operation& operation, const LiveBrokers& live, const TopicImage& topic, PartitionIndex index) {
  const PartitionImage& partition = *topic.find(index);
  PartitionChangeBuilder builder(partition, live, policy_of(operation, topic, partition).min_isr_size);
  find_replica(builder.now(), partition.leader)->available = false;
  on_broker_restart(builder.now(), partition.leader, ShutdownKind::disk_lost);
  builder.elect(false);
  if (builder.now().leader == kNoBroker) return ErrorCode::eligible_leaders_not_available;
  add_change(topic.id, index, *builder.change(), operation.records);
  return ErrorCode::none;
}

ErrorCode alter_isr(Operation& operation, const LiveBrokers& live, BrokerId leader,
                    const AlterPartition::Partition& requested) {
  const TopicImage* topic = operation.image.find_topic(requested.topic);
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(requested.index);
  if (partition == nullptr) return ErrorCode::unknown_topic_or_partition;
  if (partition->leader != leader || partition->leader_epoch != requested.leader_epoch) {
    return ErrorCode::fenced_leader_epoch;
  }
  if (partition->partition_epoch != requested.partition_epoch) return ErrorCode::invalid_update_version;

  std::vector<BrokerId> members;
  for (const AlterPartition::Replica& replica : requested.isr) {
    if (!partition->has_replica(replica.id)) return ErrorCode::invalid_request;
    const bool is_in_isr = contains(partition->isr(), replica.id);
    if (!is_in_isr && !may_join(operation.image, replica)) return ErrorCode::ineligible_replica;
    members.push_back(replica.id);
  }
  if (!contains(members, leader)) return replace_leader(operation, live, *topic, requested.index);
  PartitionChangeBuilder builder(*partition, {}, policy_of(operation, *topic, *partition).min_isr_size);
  set_isr(builder.now(), members);
  builder.now().on_disk |= requested.on_disk && operation.policy_of(*topic).persisted;
  auto changed = builder.change();
  if (changed && partition->recovering) changed->recovering = false;  // the others have followed the new leader
  if (changed) add_change(topic->id, requested.index, *changed, operation.records);
  return ErrorCode::none;
}

}  // namespace

void alter_partition(Operation& operation, const AlterPartition& request, ControllerResponse& response) {
  const BrokerImage* broker = operation.image.find_broker(request.id);
  if (broker == nullptr || broker->epoch != request.epoch) {
    response.error = broker == nullptr ? ErrorCode::broker_id_not_registered : ErrorCode::stale_broker_epoch;
    return;
  }
  const LiveBrokers live = live_brokers(operation);
  std::vector<ErrorCode>& errors = operation.progress.errors;
  while (errors.size() < request.partitions.size()) {
    errors.push_back(alter_isr(operation, live, request.id, request.partitions[errors.size()]));
    operation.look_count += Operation::kLooksPerWork;
    operation.is_unfinished = errors.size() < request.partitions.size() && !operation.has_work_left();
    if (operation.is_unfinished) return;
  }
  response.what = AlterPartitionResult{.errors = std::move(errors)};
}

}  // namespace ottla::operations
