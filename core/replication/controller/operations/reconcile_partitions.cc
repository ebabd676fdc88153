// The controller's periodic work on partitions.
//
//   clean election      a replica of the ISR or the ELR leads, if its broker's heartbeat could not make it the leader
//   unclean election    where it is enabled, any live replica leads rather than none
//   replaced disks      a replica whose directory is lost gets another one, if the partition has a leader
//   full disks          a replica on one leaves the ISR as soon as enough others are in it
//   stalled disks       a leader on one is replaced as soon as another replica is in sync
//   unclean recovery    where the ISR and the ELR are empty, the most complete replica leads (unclean_recovery.h)
//   reassignments       complete once the new replicas are in the ISR
//   replication factor  when brokers join, topics with the default factor get more replicas, up to what a new topic
//                       would have. So do the internal topics, up to their own settings
//   leader balance      the preferred replicas lead again once they are in the ISR
#include <algorithm>

#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/partition_walk.h"
#include "core/replication/controller/reassignment.h"

namespace ottla::operations {

namespace {

// Partitions that get new replicas at a time, so that a cluster that grows goes on with its other work.
constexpr size_t kExpansionsPerRoundMax = 500;

void add_replicas(Operation& operation, ReplicaPlacer& placer, const TopicImage& topic, PartitionIndex index,
                  size_t factor) {
  const PartitionImage& partition = *topic.find(index);
  std::vector<BrokerId> wanted(partition.replicas().begin(), partition.replicas().end());
  while (wanted.size() < factor) {
    const BrokerId another = placer.place_additional_replica(wanted);
    if (another == kNoBroker || placer.check_replica_limit({&another, 1})) break;
    wanted.push_back(another);
  }
  if (wanted.size() == partition.replicas().size()) return;
  // The brokers that were there lead everything so far. The first replica is the preferred leader.
  const auto first = static_cast<std::ptrdiff_t>(static_cast<size_t>(index.value()) % wanted.size());
  std::rotate(wanted.begin(), wanted.begin() + first, wanted.end());
  start_reassignment(operation, placer, topic, index, wanted);
}

// Returns false if an unclean election is not allowed.
bool elect(Operation& operation, const LiveBrokers& live, const TopicImage& topic, PartitionIndex index) {
  const PartitionImage& partition = *topic.find(index);
  const ElectionPolicy policy = policy_of(operation, topic, partition);
  const auto elected = change(partition, live, policy, {PartitionEvent::What::election});
  if (elected) add_change(topic.id, index, *elected, operation.records);
  return policy.allow_unclean;
}

// If all acknowledged records were on disks, those disks are lost, and an operator may get one back. So the operator
// decides.
void recover(Operation& operation, const LiveBrokers& live, const TopicImage& topic, PartitionIndex index) {
  const PartitionImage& partition = *topic.find(index);
  const UncleanRecovery& recovery = operation.sessions.recovery();
  const auto* left = recovery.find(topic.id, index, partition.leader_epoch);
  if (partition.on_disk || left == nullptr) return;
  if (!left->is_ready_to_elect(operation.image, partition, operation.sessions.clock())) return;
  ElectionPolicy policy = policy_of(operation, topic, partition);
  policy.best = recovery.best(operation.image, topic.id, index);
  policy.allow_unclean = policy.best != kNoBroker;
  const auto elected = change(partition, live, policy, {PartitionEvent::What::election});
  if (elected) add_change(topic.id, index, *elected, operation.records);
}

// Returns false if every live broker has the directory with its replica.
bool replace_directories(Operation& operation, ReplicaPlacer& placer, const LiveBrokers& live, const TopicImage& topic,
                         PartitionIndex index) {
  const PartitionImage& partition = *topic.find(index);
  if (partition.isr().size() == partition.replicas().size()) return false;
  const auto has_directory = [&](BrokerId id) {
    const auto found = std::ranges::lower_bound(live, id, {}, &LiveBroker::id);
    return found == live.end() || found->id != id || has_replica_directory(partition, *found);
  };
  if (std::ranges::all_of(partition.replicas(), has_directory)) return false;
  const auto list = [](std::span<const BrokerId> ids) { return std::vector<BrokerId>(ids.begin(), ids.end()); };
  Assignment now{.replicas = list(partition.replicas()),
                 .adding = list(partition.adding()),
                 .removing = list(partition.removing()),
                 .directories = {partition.directories().begin(), partition.directories().end()}};
  PartitionChangeBuilder builder(partition, live, policy_of(operation, topic, partition).min_isr_size);
  for (const LiveBroker& broker : live) {
    ReplicaStatus* replica = find_replica(builder.now(), broker.id);
    if (replica == nullptr || replica->in_sync || has_replica_directory(partition, broker)) continue;
    replica->in_elr = false;
    now.directories[static_cast<size_t>(replica - builder.now().replicas.data())] = placer.choose_directory(broker.id);
  }
  if (std::ranges::equal(now.directories, partition.directories())) return false;
  builder.now().new_epoch = true;  // the leader must forget what the broker has reported of the lost log
  PartitionChange change = builder.change().value_or(PartitionChange());
  change.assignment = std::move(now);
  add_change(topic.id, index, change, operation.records);
  return true;
}

// Returns false if nothing changes.
bool avoid_bad_disks(Operation& operation, const LiveBrokers& live, const TopicImage& topic, PartitionIndex index) {
  const PartitionImage& partition = *topic.find(index);
  const auto bad = std::ranges::find_if(live, [&](const LiveBroker& broker) {
    return (has_full_directory(partition, broker) && contains(partition.isr(), broker.id)) ||
           (has_stalled_directory(partition, broker) && partition.leader == broker.id);
  });
  if (bad == live.end()) return false;
  const auto changed =
      change(partition, live, policy_of(operation, topic, partition), {PartitionEvent::What::directories, *bad});
  if (changed) add_change(topic.id, index, *changed, operation.records);
  return changed.has_value();
}

}  // namespace

void reconcile_partitions(Operation& operation, bool rebalance) {
  const LiveBrokers live = live_brokers(operation);
  ReplicaPlacer placer(operation);
  const auto default_factor = static_cast<size_t>(placer.effective_default_factor(operation.node));
  // The target replication factor of the topic that is being visited.
  size_t factor = 0;
  const bool has_bad_disk = std::ranges::any_of(
      live, [](const LiveBroker& broker) { return !broker.full.empty() || !broker.stalled.empty(); });
  const auto wants = [&](const TopicImage& topic) {
    factor = target_replication_factor(operation, default_factor, topic);
    const bool may_grow = factor > PartitionCounts::kUsualReplicaCount || (factor > 1 && topic.counts.few_replicas > 0);
    return may_grow || has_bad_disk || topic.counts.unsettled > 0;
  };
  const auto visit = [&](const TopicImage& topic, PartitionIndex index, const PartitionImage& partition) {
    const bool grows = partition.replicas().size() < factor && !partition.has_own_factor;
    if (partition.is_settled() && !grows && !has_bad_disk) return;
    operation.look_count += Operation::kLooksPerWork;
    if (partition.leader == kNoBroker) {
      if (!elect(operation, live, topic, index) && needs_unclean_recovery(partition))
        recover(operation, live, topic, index);
    } else if (replace_directories(operation, placer, live, topic, index) ||
               (has_bad_disk && avoid_bad_disks(operation, live, topic, index))) {
      // Other changes of this partition wait for the next round.
    } else if (partition.is_reassigning()) {
      maybe_complete_reassignment(operation, live, topic, index);
    } else if (grows) {
      if (operation.progress.expansion_count++ < kExpansionsPerRoundMax)
        add_replicas(operation, placer, topic, index, factor);
    } else if (rebalance && partition.leader != partition.replicas().front()) {
      const auto elected =
          change(partition, live, policy_of(operation, topic, partition), {PartitionEvent::What::preferred_election});
      if (elected) add_change(topic.id, index, *elected, operation.records);
    }
  };
  (void)walk_partitions(operation, wants, visit);
}

}  // namespace ottla::operations
