// The partitions that have copies on other brokers. Their replicas are in use all the time: a follower must not wait
// until somebody asks for it.
#include <algorithm>

#include "core/replica/replica_manager.h"

namespace ottla {

namespace {

constexpr Duration kReplicationRetryAfter = Duration::from_s(1);
constexpr size_t kLogInfosReportedMax = 1000;

}  // namespace

void ReplicaManager::start_replication(const TopicImage& topic, PartitionIndex index) {
  if (obtain(topic, index) != nullptr || stopping_) return;
  to_replicate_.emplace_back(topic.id, index);
  load_again_ = std::min(load_again_, now_ + kReplicationRetryAfter);
}

Replica* ReplicaManager::find(const TopicId& topic, PartitionIndex index) {
  Replica** replica = by_partition_.find({topic, index});
  return replica == nullptr ? nullptr : *replica;
}

void ReplicaManager::run_replica_timers() {
  context_.next_deadline = Instant::never();
  for (auto& [number, replica] : replicas_) {
    if (replica->has_request_due()) replica->mark_changed();  // it is sent at the end of the turn
    if (replica->has_other_replicas()) replica->poll();
  }
}

std::vector<ReplicaLogInfo> ReplicaManager::log_infos() {
  std::vector<ReplicaLogInfo> infos;
  for (size_t left = std::min(leaderless_.size(), kLogInfosReportedMax); left > 0; --left) {
    auto at = leaderless_.upper_bound(last_reported_);
    if (at == leaderless_.end()) at = leaderless_.begin();
    last_reported_ = *at;
    const Replica* replica = find(at->first, at->second);
    if (replica == nullptr || !replica->ready()) continue;
    const LeaderEpochs& epochs = replica->log().epochs();
    const Offset end = replica->log_end();
    infos.push_back({.topic = at->first,
                     .index = at->second,
                     .leader_epoch = replica->leader_epoch(),
                     // An epoch may have begun without a batch. If all batches are deleted, it is all that is known.
                     .last_epoch = end > replica->log_start() ? epochs.at(end - 1) : epochs.latest(),
                     .log_end = end});
  }
  return infos;
}

void ReplicaManager::receive(BrokerId from, const ReplicationMessage& message) {
  if (!stopping_) traffic_.receive(from, message, wall_);
}

void ReplicaManager::peer_closed(BrokerId peer) {
  traffic_.peer_closed(peer);
  for (auto& [number, replica] : replicas_) {
    if (replica->has_other_replicas()) replica->on_disconnect(peer);
  }
}

void ReplicaManager::drain_messages(std::vector<ReplicationEnvelope>& out) {
  if (stopping_) return;
  const BrokerImage* self = image_->find_broker(options_.self);
  traffic_.drain_messages(self == nullptr ? -1 : self->epoch, out);
}

void ReplicaManager::on_alter_isr_result(const AlterIsrRequest& request, AlterIsrResult result) {
  Replica* replica = find(request.topic, request.index);
  if (replica == nullptr || replica->as_leader_ == nullptr || replica->leader_epoch() != request.leader_epoch) return;
  replica->as_leader_->on_alter_isr_result(request.partition_epoch, result, now_);
  replica->mark_changed();
}

}  // namespace ottla
