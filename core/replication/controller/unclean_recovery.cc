#include "core/replication/controller/unclean_recovery.h"

#include <algorithm>

#include "core/replication/controller/replica_placer.h"

namespace ottla {

bool UncleanRecovery::Partition::is_ready_to_elect(const MetadataImage& image, const PartitionImage& partition,
                                                   Instant now) const {
  if (now >= since + kReportTimeout) return true;
  return std::ranges::all_of(partition.replicas(), [&](BrokerId id) {
    const BrokerImage* broker = image.find_broker(id);
    if (broker == nullptr || !is_active(image, id)) return false;
    const auto reported = candidates.find(id);
    if (reported != candidates.end() && reported->second.broker_epoch == broker->epoch) return true;
    // A broker that has another disk now will never report.
    return partition.has_assigned_directory(id) &&
           !std::ranges::binary_search(broker->directories, *partition.directory_of(id));
  });
}

const UncleanRecovery::Candidate* UncleanRecovery::Partition::best(const MetadataImage& image) const {
  const Candidate* best = nullptr;
  for (const auto& [id, candidate] : candidates) {
    const BrokerImage* broker = image.find_broker(id);
    if (broker == nullptr || broker->epoch != candidate.broker_epoch || !is_active(image, id)) continue;
    if (best == nullptr || is_more_complete(candidate.log, best->log)) best = &candidate;
  }
  return best;
}

BrokerId UncleanRecovery::best(const MetadataImage& image, const TopicId& topic, PartitionIndex index) const {
  const auto found = partitions_.find({topic, index});
  const Candidate* best = found == partitions_.end() ? nullptr : found->second.best(image);
  return best == nullptr ? kNoBroker : best->broker;
}

void UncleanRecovery::on_report(BrokerId broker, int64_t broker_epoch, std::span<const ReplicaLogInfo> log_infos,
                                Instant now) {
  for (const ReplicaLogInfo& log_info : log_infos) {
    const auto [at, is_new] = partitions_.try_emplace({log_info.topic, log_info.index});
    Partition& partition = at->second;
    if (!is_new && log_info.leader_epoch < partition.leader_epoch) continue;
    if (is_new || log_info.leader_epoch > partition.leader_epoch) partition = {log_info.leader_epoch, now};
    partition.candidates.insert_or_assign(broker, Candidate{broker, broker_epoch, log_info});
  }
}

const UncleanRecovery::Partition* UncleanRecovery::find(const TopicId& topic, PartitionIndex index,
                                                        LeaderEpoch leader_epoch) const {
  const auto found = partitions_.find({topic, index});
  return found == partitions_.end() || found->second.leader_epoch != leader_epoch ? nullptr : &found->second;
}

void UncleanRecovery::prune(const MetadataImage& image) {
  std::erase_if(partitions_, [&](const auto& each) {
    const PartitionImage* partition = image.find_partition(each.first.first, each.first.second);
    return partition == nullptr || !needs_unclean_recovery(*partition) ||
           partition->leader_epoch != each.second.leader_epoch;
  });
}

bool UncleanRecovery::has_pending() const {
  return std::ranges::any_of(partitions_, [](const auto& each) { return !each.second.awaits_operator; });
}

}  // namespace ottla
