// The partitions that have copies on other brokers. Their replicas are in use all the time: a follower must not wait
// until somebody asks for it.
#include <algorithm>

#include "core/replica/replica_manager.h"

namespace ottla {

namespace {

constexpr Duration kCopyAgainAfter = Duration::from_s(1);
constexpr size_t kRemainsToldMax = 1000;

}  // namespace

void ReplicaManager::begin_copying(const TopicImage& topic, PartitionIndex index) {
  if (obtain(topic, index) != nullptr || stopping_) return;
  to_copy_.emplace_back(topic.id, index);
  load_again_ = std::min(load_again_, now_ + kCopyAgainAfter);
}

Replica* ReplicaManager::find(const TopicId& topic, PartitionIndex index) {
  Replica** replica = by_partition_.find({topic, index});
  return replica == nullptr ? nullptr : *replica;
}

void ReplicaManager::look_at_copies() {
  context_.next_look = Instant::never();
  for (auto& [number, replica] : replicas_) {
    if (replica->has_question()) replica->mark_moved();  // it is asked at the end of the turn
    if (replica->has_copies()) replica->look();
  }
}

std::vector<ReplicaLogInfo> ReplicaManager::remains() {
  std::vector<ReplicaLogInfo> told;
  for (size_t left = std::min(lost_.size(), kRemainsToldMax); left > 0; --left) {
    auto at = lost_.upper_bound(told_lost_);
    if (at == lost_.end()) at = lost_.begin();
    told_lost_ = *at;
    const Replica* replica = find(at->first, at->second);
    if (replica == nullptr || !replica->ready()) continue;
    const LeaderEpochs& epochs = replica->log().epochs();
    const Offset end = replica->log_end();
    told.push_back({.topic = at->first,
                    .index = at->second,
                    .leader_epoch = replica->leader_epoch(),
                    // An epoch may have begun without a batch. If all batches are deleted, it is all that is known.
                    .last_epoch = end > replica->log_start() ? epochs.at(end - 1) : epochs.latest(),
                    .log_end = end});
  }
  return told;
}

void ReplicaManager::receive(BrokerId from, const ReplicationMessage& message) {
  if (!stopping_) traffic_.receive(from, message, wall_);
}

void ReplicaManager::peer_closed(BrokerId peer) {
  traffic_.peer_closed(peer);
  for (auto& [number, replica] : replicas_) {
    if (replica->has_copies()) replica->lost_link(peer);
  }
}

void ReplicaManager::speak(std::vector<ReplicationEnvelope>& out) {
  if (stopping_) return;
  const BrokerImage* self = image_->find_broker(options_.self);
  traffic_.speak(self == nullptr ? -1 : self->epoch, out);
}

void ReplicaManager::answered(const AlterIsrRequest& request, AlterIsrResult answer) {
  Replica* replica = find(request.topic, request.index);
  if (replica == nullptr || replica->as_leader_ == nullptr || replica->leader_epoch() != request.leader_epoch) return;
  replica->as_leader_->answered(request.partition_epoch, answer, now_);
  replica->mark_moved();
}

}  // namespace ottla
