#include "core/sim/world/invariants/replica_invariants.h"

#include <algorithm>

#include "core/replication/replica/replica.h"

namespace ottla::sim {

void ReplicaInvariants::observe(size_t node) {
  if (topics_.empty()) return;
  if (image_ != monitor_.newest_image()) take_newest_image();
  if (!world_.is_broker(node)) return;
  const BrokerId broker = world_.id_of(node);
  // A controller on the leader's own node refuses without a message.
  if (world_.machine(node).broker().quorum().leader == broker) forget_proposals(broker);
  for (Topic& topic : topics_) {
    for (Partition& partition : topic.partitions) {
      const Replica* replica = trusted_replica(broker, topic, partition);
      if (replica == nullptr) continue;
      if (const LeaderEpoch latest = replica->log().epochs().latest(); latest > replica->leader_epoch()) {
        report(broker, partition,
               "has records of leader epoch " + std::to_string(latest.value()) + ", but knows only epoch " +
                   std::to_string(replica->leader_epoch().value()));
      }
      partition.log_starts[broker] = std::max(partition.log_starts[broker], replica->local_start());
      if (record_commits(*replica, partition)) check_electable(topic, partition, true);
      if (replica->log_end() < partition.committed_end()) check_electable(topic, partition, false);
    }
  }
}

void ReplicaInvariants::observe(BrokerId to, const PeerMessage& message) {
  if (const auto* request = std::get_if<ControllerRequest>(&message.what)) {
    if (const auto* change = std::get_if<AlterPartition>(&request->what)) observe_proposals(*change);
  } else if (const auto* response = std::get_if<ControllerResponse>(&message.what)) {
    const auto* result = std::get_if<AlterPartitionResult>(&response->what);
    const auto is_refusal = [](ErrorCode error) { return error != ErrorCode::none; };
    if (result != nullptr && std::ranges::any_of(result->errors, is_refusal)) forget_proposals(to);
  }
}

const ReplicaInvariants::Partition* ReplicaInvariants::find(const TopicPartition& name) const {
  for (const Topic& topic : topics_) {
    for (const Partition& partition : topic.partitions) {
      if (partition.name == name) return &partition;
    }
  }
  return nullptr;
}

bool ReplicaInvariants::is_uncommitted_loss(const ReportedEvent& loss) const {
  const Partition* partition = find(loss.partition);
  return partition != nullptr && loss.first_offset >= partition->committed_end();
}

bool ReplicaInvariants::is_deleted_loss(const ReportedEvent& loss) const {
  const Partition* partition = find(loss.partition);
  const auto has_deleted = [&](const auto& entry) {
    return entry.first != loss.node && loss.last_offset < entry.second;
  };
  return partition != nullptr && monitor_.is_damaged(loss.partition, loss.node) &&
         std::ranges::any_of(partition->log_starts, has_deleted);
}

void ReplicaInvariants::observe_proposals(const AlterPartition& request) {
  for (const AlterPartition::Partition& proposal : request.partitions) {
    for (Topic& topic : topics_) {
      if (topic.image == nullptr || topic.image->id != proposal.topic) continue;
      Partition& partition = topic.partitions.at(static_cast<size_t>(proposal.index.value()));
      partition.proposal = proposal;
      check_electable(topic, partition, false);
    }
  }
}

void ReplicaInvariants::forget_proposals(BrokerId leader) {
  for (Topic& topic : topics_) {
    for (Partition& partition : topic.partitions) {
      if (!partition.proposal.has_value()) continue;
      const PartitionImage& image = *topic.image->find(partition.name.partition);
      if (image.leader != leader) continue;
      if (partition.proposal->partition_epoch == image.partition_epoch)
        invariants_.exempt(Exemption::isr_proposal_unchecked);
      partition.proposal.reset();
    }
  }
}

// A `replicated` topic goes on with what is left when too many replicas have lost power. The image that ends the risk
// may be the one that elects an incomplete replica.
void ReplicaInvariants::forget_commits_at_risk(Partition& partition) const {
  const bool is_at_risk = !partition.is_persisted && !monitor_.tolerates_losses(partition.name);
  if (!std::exchange(partition.is_at_risk, is_at_risk) && !is_at_risk) return;
  partition.committed.clear();
  partition.first_epoch = monitor_.find(partition.name)->leader_epoch;
}

void ReplicaInvariants::take_newest_image() {
  image_ = monitor_.newest_image();
  for (Topic& topic : topics_) {
    const TopicImage* before = std::exchange(topic.image, image_->find_topic(topic.name));
    if (topic.image == nullptr) continue;
    while (topic.partitions.size() < topic.image->partitions.size()) {
      topic.partitions.push_back({.name = {topic.name, PartitionIndex(static_cast<int32_t>(topic.partitions.size()))}});
    }
    for (Partition& partition : topic.partitions) {
      forget_commits_at_risk(partition);
      if (topic.image != before) check_electable(topic, partition, false);
    }
  }
}

// A process that has not registered yet may have lost its tail with the power. Its registration takes it out of the
// ISR.
const Replica* ReplicaInvariants::trusted_replica(BrokerId broker, const Topic& topic, const Partition& partition) {
  SimMachine& machine = world_.machine_of(broker);
  if (!machine.running()) return nullptr;
  const Replica* replica = machine.broker().replica(*topic.image, partition.name.partition);
  if (replica == nullptr || !replica->ready()) return nullptr;
  const BrokerImage* registered = image_->find_broker(broker);
  if (registered == nullptr || registered->incarnation != machine.broker().incarnation()) {
    if (replica->log_end() < partition.committed_end()) invariants_.exempt(Exemption::unregistered_replica);
    return nullptr;
  }
  for (size_t i = 0; i < machine.disk_count(); ++i) {
    if (!machine.disk(i).has_power()) return nullptr;
  }
  return replica;
}

bool ReplicaInvariants::record_commits(const Replica& replica, Partition& partition) const {
  if (!replica.is_leader() || replica.leader_epoch() < partition.first_epoch) return false;
  const Offset from = std::max(partition.committed_end(), replica.local_start());
  if (replica.high_watermark() <= from) return false;
  partition.is_persisted = replica.log().settings().persisted;
  const std::vector<EpochStart>& lines = replica.log().epochs().lines();
  for (size_t i = 0; i < lines.size(); ++i) {
    const Offset next = i + 1 < lines.size() ? lines[i + 1].start_offset : replica.log_end();
    const EpochRange range{lines[i].epoch, std::max(from, lines[i].start_offset),
                           std::min(next, replica.high_watermark())};
    if (range.start >= range.end) continue;
    if (!partition.committed.empty() && partition.committed.back().epoch == range.epoch) {
      partition.committed.back().end = range.end;
    } else {
      partition.committed.push_back(range);
    }
  }
  return true;
}

void ReplicaInvariants::check_electable(const Topic& topic, Partition& partition, bool was_just_committed) {
  const PartitionImage& image = *topic.image->find(partition.name.partition);
  forget_commits_at_risk(partition);
  // The controller refuses a proposal that names an older partition epoch, or an older process of a replica.
  if (partition.proposal.has_value() && partition.proposal->partition_epoch == image.partition_epoch) {
    for (const AlterPartition::Replica& member : partition.proposal->isr) {
      const Replica* replica = trusted_replica(member.id, topic, partition);
      if (replica != nullptr && member.epoch == image_->find_broker(member.id)->epoch)
        check_complete(member.id, *replica, partition, "is proposed for the ISR");
    }
  }
  for (const BrokerId broker : image.elr()) {
    if (const Replica* replica = trusted_replica(broker, topic, partition))
      check_complete(broker, *replica, partition, "is in the ELR");
  }
  for (const BrokerId broker : image.isr()) {
    const Replica* replica = trusted_replica(broker, topic, partition);
    if (replica == nullptr) continue;
    check_complete(broker, *replica, partition, "is in the ISR");
    const Offset synced_end = replica->log().durability.synced_end();
    if (was_just_committed && replica->log().settings().persisted && synced_end < partition.committed_end()) {
      report(broker, partition,
             "is in the ISR, but has synced only up to " + std::to_string(synced_end.value()) +
                 ", and the high watermark is " + std::to_string(partition.committed_end().value()));
    }
  }
}

void ReplicaInvariants::check_complete(BrokerId broker, const Replica& replica, const Partition& partition,
                                       std::string_view role) {
  const Log& log = replica.log();
  if (log.log_end() < partition.committed_end()) {
    return report(broker, partition,
                  std::string(role) + ", but lacks committed records: it ends at " +
                      std::to_string(log.log_end().value()) + ", and the high watermark was " +
                      std::to_string(partition.committed_end().value()));
  }
  for (const EpochRange& range : partition.committed) {
    for (const Offset offset : {range.start, range.end - 1}) {
      if (offset < log.log_start() || log.epochs().at(offset) == range.epoch) continue;
      return report(broker, partition,
                    std::string(role) + ", but has diverged: offset " + std::to_string(offset.value()) +
                        " was committed in epoch " + std::to_string(range.epoch.value()) + ", and it has epoch " +
                        std::to_string(log.epochs().at(offset).value()));
    }
  }
}

void ReplicaInvariants::report(BrokerId broker, const Partition& partition, const std::string& what) {
  invariants_.report_violation(partition.name.text() + ": the replica on " + SimTrace::name(broker) + " " + what);
}

}  // namespace ottla::sim
