#include "core/broker/partitions/partition_access.h"

namespace ottla {

PartitionAccess PartitionLookup::access_leader(const TopicImage* topic, PartitionIndex index,
                                               LeaderEpoch client_epoch) {
  const PartitionImage* partition = topic != nullptr ? topic->find(index) : nullptr;
  if (partition == nullptr) return {.error = ErrorCode::unknown_topic_or_partition};
  // The lookup may have to create the log, and that counts against the turn's work budget for requests.
  const int64_t file_work = replicas_.logs().budget().spent();
  Replica* replica = replicas_.find(*topic, index);
  broker_.budget.spend(replicas_.logs().budget().spent() - file_work);
  // Either the partition is on other brokers, or its log could not be created just now. The client looks up the leader
  // and retries.
  if (replica == nullptr) return {.error = ErrorCode::not_leader_or_follower};
  const ErrorCode error = replica->check_leader(client_epoch);
  return {.error = error, .replica = error == ErrorCode::none ? replica : nullptr, .number = replica->number()};
}

PartitionAccess PartitionLookup::access_replica(const TopicImage* topic, PartitionIndex index,
                                                LeaderEpoch client_epoch) {
  const PartitionAccess access = access_leader(topic, index, client_epoch);
  if (access.error != ErrorCode::not_leader_or_follower) return access;
  Replica* replica = replicas_.find(access.number);
  if (replica == nullptr || replica->leader() == kNoBroker || replica->is_leader_uncertain()) return access;
  // NOT_LEADER_OR_FOLLOWER is still returned if this replica is the leader, or if it is a follower with an older leader
  // epoch than the client's.
  if (replica->is_leader() || client_epoch > replica->leader_epoch()) return access;
  return {.error = ErrorCode::none, .replica = replica, .number = access.number};
}

CurrentLeader PartitionLookup::current_leader(const TopicImage& topic, PartitionIndex index,
                                              ListenerId listener) const {
  CurrentLeader hint;
  const PartitionImage* partition = topic.find(index);
  if (partition == nullptr || replicas_.is_leader_uncertain(*partition)) return hint;
  hint.leader_id = partition->leader.value();
  hint.leader_epoch = partition->leader_epoch.value();
  const BrokerImage* leader = broker_.image->find_broker(partition->leader);
  if (leader == nullptr || listener.value() >= broker_.listeners->size()) return hint;
  hint.endpoint = leader->listener((*broker_.listeners)[listener.value()].name);
  if (leader->rack.has_value()) hint.rack = &*leader->rack;
  return hint;
}

}  // namespace ottla
