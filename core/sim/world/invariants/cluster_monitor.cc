#include "core/sim/world/invariants/cluster_monitor.h"

#include <algorithm>

namespace ottla::sim {
namespace {

// Fragments of log lines, and the counter that each increments.
constexpr std::pair<std::string_view, const char*> kCounted[] = {
    {"truncates records that the leader of the metadata", "truncations"},
    {"fetches a snapshot", "snapshots sent"},
    {"changes the voters", "changes of voters"},
    {"set a damaged replica aside, and copies", "damaged replicas copied"},
    {"repaired a damaged replica", "replicas repaired"},
    {"a disk is full, so its replicas", "full disks noticed"},
    {"a disk has failed. Its replicas", "failed disks noticed"},
    {"is an older copy", "older copies noticed"},
    {"a partition directory is missing", "deleted folders noticed"},
    {"the metadata log is missing", "lost metadata logs noticed"},
    {"the leader lacks committed records", "truncations refused"},
    {"a replica gives up records", "truncated records kept"},
    {"the syncs of a disk hang", "stalled disks noticed"},
    {"is cut off from the cluster, and", "isolated nodes noticed"},
    {"the clock differs", "wrong clocks noticed"},
    {"rebuilds the replicas of dead nodes", "rebuilds of dead nodes"},
    {"moves replicas to balance", "automatic balances"}};

// Such as "orders-2 has leader 1 in epoch 4, replicas 1 2 3, ISR 1 2, adding 3".
std::string text(const std::string& topic, size_t index, const PartitionImage& partition) {
  const std::string leader =
      partition.leader == kNoBroker ? "no leader" : "leader " + std::to_string(partition.leader.value());
  std::string text = topic + "-" + std::to_string(index) + " has " + leader + " in epoch " +
                     std::to_string(partition.leader_epoch.value());
  const auto add = [&](const char* what, std::span<const BrokerId> brokers) {
    if (!brokers.empty()) text += std::string(", ") + what;
    for (const BrokerId broker : brokers) text += " " + std::to_string(broker.value());
  };
  add("replicas", partition.replicas());
  add("ISR", partition.isr());
  add("ELR", partition.elr());
  add("adding", partition.adding());
  add("removing", partition.removing());
  return text + (partition.on_disk ? ", all on disk" : "");
}

}  // namespace

bool ClusterMonitor::observe(size_t node) {
  SimMachine& machine = world_.machine(node);
  const BrokerId id = machine.options().node;
  const Broker& broker = machine.broker();
  const QuorumView quorum = broker.quorum();
  invariants_.observe_quorum(id, quorum);
  NodeSnapshot& seen = snapshots_[node];
  if (broker.image() != seen.image) {
    seen.image = broker.image();
    invariants_.observe_image(id, *seen.image);
    if (newest_ == nullptr || seen.image->end() > newest_->end()) {
      count_partition_changes(*seen.image);
      newest_ = seen.image;
      forget_recovered_nodes();
    }
  }
  const auto& lines = machine.log().lines();
  const uint64_t count = machine.log().line_count();
  for (size_t back = std::min<size_t>(count - seen.lines, lines.size()); back > 0; --back) {
    const std::string& line = lines[lines.size() - back];
    for (const auto& [fragment, what] : kCounted) {
      if (line.find(fragment) != std::string::npos) ++log_counts_[what];
    }
    if (const size_t at = line.find(" partition="); at != std::string::npos) {
      const size_t begin = line.find('=', at) + 1;
      const std::pair replica(line.substr(begin, line.find(' ', begin) - begin), world_.machine(node).options().node);
      if (line.find("quarantined a partition") != std::string::npos) under_repair_.insert(replica);
      if (line.find("repaired a damaged replica") != std::string::npos) under_repair_.erase(replica);
    }
    // A node repeats the report at each start.
    const size_t loss = line.find("records are lost");
    if (loss != std::string::npos && loss_reports_.insert(line.substr(loss)).second) {
      explains_loss(line) ? void(++log_counts_["losses reported of compacted or uncommitted batches"])
                          : invariants_.report_violation(line);
    }
    const bool is_false_report =
        (line.find("is an older copy") != std::string::npos && !restored.contains(id)) ||
        (line.find("the leader lacks committed records") != std::string::npos && !may_forget_records);
    if (is_false_report)
      invariants_.report_violation("a false report of node " + std::to_string(id.value()) + ": " + line);
    if (line.find("set a stray partition aside") != std::string::npos) check_stray_replica(id, line);
  }
  seen.lines = count;
  return std::exchange(seen.epoch, quorum.epoch) != quorum.epoch;
}

// A node that has a replica has seen its topic in the metadata. If it starts with older metadata, the replica looks
// like that of a deleted topic. No topic gets the name of an earlier one here.
void ClusterMonitor::check_stray_replica(BrokerId node, std::string_view line) {
  constexpr std::string_view kName = "partition=";
  if (newest_ == nullptr || line.find("no such partition") == std::string_view::npos) return;
  const std::string_view name = line.substr(line.find(kName) + kName.size());
  const size_t end = name.substr(0, name.find(' ')).rfind('-');
  if (newest_->find_topic(name.substr(0, end)) == nullptr) return;
  invariants_.report_violation("node " + std::to_string(node.value()) + " has set aside its replica of " +
                               std::string(name.substr(0, name.find(' '))) + ", which is still there");
}

std::string ClusterMonitor::disagreement() {
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    const std::string name = "node " + std::to_string(world_.machine(node).options().node.value());
    if (!world_.machine(node).ready()) return name + " is not ready";
    const Broker& broker = world_.machine(node).broker();
    const Broker& first = world_.machine().broker();
    if (broker.quorum().leader == kNoBroker) return name + " knows no leader";
    if (broker.quorum().leader != first.quorum().leader) return name + " follows another leader than node 1";
    if (broker.image()->end() != first.image()->end()) {
      return name + " has the metadata up to " + std::to_string(broker.image()->end().value()) + ", and node 1 to " +
             std::to_string(first.image()->end().value());
    }
  }
  return {};
}

std::string ClusterMonitor::unhealthy_partition(const MetadataImage& image) {
  std::string missing;
  image.for_each_topic([&](const TopicImage& topic) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const PartitionImage& partition = topic.partitions[i];
      const bool reassigns = !partition.adding().empty() || !partition.removing().empty();
      if (partition.leader != kNoBroker && partition.isr().size() == partition.replicas().size() && !reassigns)
        continue;
      missing = text(topic.name, i, partition);
      return false;
    }
    return true;
  });
  return missing;
}

const PartitionImage* ClusterMonitor::find(const TopicPartition& partition) const {
  const TopicImage* topic = newest_ == nullptr ? nullptr : newest_->find_topic(partition.topic);
  return topic == nullptr ? nullptr : topic->find(partition.partition);
}

bool ClusterMonitor::has_replica_on(size_t node, const TopicPartition& partition) const {
  const PartitionImage* found = find(partition);
  return found != nullptr && found->has_replica(world_.machine(node).options().node);
}

void ClusterMonitor::count_partition_changes(const MetadataImage& image) {
  if (newest_ == nullptr) return;
  image.for_each_topic([&](const TopicImage& topic) {
    const TopicImage* before = newest_->find_topic(topic.id);
    if (before == nullptr || before == &topic) return true;
    for (size_t i = 0; i < before->partitions.size(); ++i) {
      const PartitionImage& old = before->partitions[i];
      const PartitionImage& now = topic.partitions[i];
      if (world_.trace().on() && old.partition_epoch != now.partition_epoch) {
        world_.trace().record("the metadata", text(topic.name, i, now));
      }
      if (old.replicas().size() == 1) continue;
      isr_changes_ += std::ranges::equal(old.isr(), now.isr()) ? 0 : 1;
      leader_changes_ += old.leader == now.leader ? 0 : 1;
      if (old.leader != now.leader || old.isr().size() < now.isr().size()) new_leader_ = now.leader;
      if (old.isr().empty() && old.elr().empty() && now.leader != kNoBroker)
        invariants_.elected_uncleanly({topic.name, PartitionIndex(static_cast<int32_t>(i))});
    }
    return true;
  });
}

void ClusterMonitor::lost_power(size_t node) {
  // The power may have gone in the middle of a turn. Nobody saw the metadata that the node had then, so its last lines
  // cannot be checked.
  snapshots_[node].lines = world_.machine(node).log().line_count();
  const BrokerId id = world_.machine(node).options().node;
  const BrokerImage* broker = newest_ == nullptr ? nullptr : newest_->find_broker(id);
  if (broker == nullptr) return;
  newest_->for_each_topic([&](const TopicImage& topic) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (!topic.partitions[i].has_replica(id)) continue;
      const TopicPartition name{topic.name, PartitionIndex(static_cast<int32_t>(i))};
      lost_[name][id] = broker->epoch;
      // A replica that is being repaired has no records either, until it is in the ISR again.
      for (const BrokerId other : topic.partitions[i].replicas()) {
        if (std::ranges::count(topic.partitions[i].isr(), other) == 0 && under_repair_.contains({name.text(), other}))
          lost_[name].try_emplace(other, -1);
      }
    }
    return true;
  });
}

void ClusterMonitor::forget_recovered_nodes() {
  for (auto& [name, nodes] : lost_) {
    const PartitionImage* partition = find(name);
    if (partition == nullptr) continue;
    std::erase_if(nodes, [&](const auto& lost) {
      // A replica leaves the assignment only when enough others have everything.
      if (!partition->has_replica(lost.first)) return true;
      const BrokerImage* broker = newest_->find_broker(lost.first);
      const bool is_in_sync = std::ranges::find(partition->isr(), lost.first) != partition->isr().end();
      return is_in_sync && broker != nullptr && broker->epoch > lost.second;
    });
  }
}

bool ClusterMonitor::has_last_complete_replica(size_t node) const {
  const BrokerId id = world_.machine(node).options().node;
  const auto depends_on_node = [id](const PartitionImage& partition) {
    if (!partition.on_disk || partition.replicas().size() == 1 || partition.isr().size() + partition.elr().size() != 1)
      return false;
    return (partition.isr().empty() ? partition.elr() : partition.isr()).front() == id;
  };
  bool found = false;
  if (newest_ == nullptr) return false;
  newest_->for_each_topic([&](const TopicImage& topic) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) found |= depends_on_node(topic.partitions[i]);
    return !found;
  });
  return found;
}

bool ClusterMonitor::tolerates_losses(const TopicPartition& partition) const {
  const PartitionImage* found = find(partition);
  // While replicas are being added, fewer of them are enough.
  if (found == nullptr || found->replicas().size() - found->adding().size() < kMinIsr) return false;
  const auto lost = lost_.find(partition);
  return lost == lost_.end() || lost->second.size() < kMinIsr;
}

std::map<std::string, uint64_t> ClusterMonitor::counts() const {
  std::map<std::string, uint64_t> all = log_counts_;
  all["elections"] = invariants_.election_count();
  all["messages between nodes"] = world_.links().delivered_count();
  all["ISR changes"] = isr_changes_;
  all["changes of leaders"] = leader_changes_;
  return all;
}

}  // namespace ottla::sim
