// An election that a test has asked for (cluster/server/faults). No request leads here.
#include <algorithm>

#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/partition_change.h"

namespace ottla::operations {
namespace {

Assignment with_preferred_leader(const PartitionImage& partition, BrokerId leader) {
  Assignment after{.replicas = {partition.replicas().begin(), partition.replicas().end()},
                   .adding = {partition.adding().begin(), partition.adding().end()},
                   .removing = {partition.removing().begin(), partition.removing().end()},
                   .directories = {}};
  const auto found = std::ranges::find(after.replicas, leader);
  std::rotate(after.replicas.begin(), found, found + 1);
  for (const BrokerId id : after.replicas)
    after.directories.push_back(partition.directory_of(id).value_or(kMigratingDirectory));
  return after;
}

}  // namespace

void force_leader(Operation& operation, const ForcedElection& election) {
  const TopicImage* topic = operation.image.find_topic(election.topic);
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(election.index);
  if (partition == nullptr) return;
  if (partition->leader == election.leader && partition->replicas().front() == election.leader) return;
  const LiveBrokers live = live_brokers(operation);
  PartitionChangeBuilder builder(*partition, live, policy_of(operation, *topic, *partition).min_isr_size);
  LeaderAndIsr& now = builder.now();
  const ReplicaStatus* elected = find_replica(now, election.leader);
  if (elected == nullptr || !elected->available || !(elected->in_sync || election.is_unclean)) return;
  if (now.leader != election.leader && election.is_unclean) {
    for (const BrokerId id : partition->replicas()) on_broker_restart(now, id, ShutdownKind::disk_lost);
    builder.elect(true, election.leader);
  } else if (now.leader != election.leader) {
    lead(now, election.leader);
  }
  PartitionChange change = builder.change().value_or(PartitionChange());
  change.assignment = with_preferred_leader(*partition, election.leader);
  add_change(topic->id, election.index, change, operation.records);
}

}  // namespace ottla::operations
