// Observes the nodes of a cluster after each of their turns. It checks the invariants of the metadata, and counts
// events in the nodes' logs.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/sim/world/invariants/cluster_invariants.h"
#include "core/sim/world/world.h"

namespace ottla::sim {

class ClusterMonitor {
 public:
  ClusterMonitor(World& world, Invariants& invariants)
      : world_(world), invariants_(invariants), snapshots_(world.machine_count()) {}

  ClusterInvariants& invariants() { return invariants_; }
  // Called after a turn of the node. Returns whether the node has come to another epoch of the quorum.
  bool observe(size_t node);
  // Why the nodes are not one cluster at the moment; empty if they are.
  [[nodiscard]] std::string disagreement();
  // Whether the partition has a replica on this node, by the newest metadata that any node had.
  [[nodiscard]] bool has_replica_on(size_t node, const TopicPartition& partition) const;

  // The leader of a partition that has just got another leader, or a larger ISR. kNoBroker: none has since the
  // last call.
  BrokerId take_new_leader() { return std::exchange(new_leader_, kNoBroker); }
  // What a partition still lacks: a leader, a full ISR, or the end of a reassignment. Empty if all partitions are
  // healthy.
  [[nodiscard]] std::string unhealthy_partition() const { return unhealthy_partition(*newest_); }
  [[nodiscard]] static std::string unhealthy_partition(const MetadataImage& image);
  [[nodiscard]] const ImagePtr& newest_image() const { return newest_; }  // that any node had
  // The partition, by the newest metadata that any node had; null if there is none.
  [[nodiscard]] const PartitionImage* find(const TopicPartition& partition) const;

  // A node that loses power loses its unsynced records. Its replica counts as lost until it is back in the ISR.
  static constexpr size_t kMinIsr = 2;  // min.insync.replicas of partitions with several replicas
  void lost_power(size_t node);
  // A log line that reports lost records is a violation, unless this accepts it.
  std::function<bool(const std::string& line)> explains_loss = [](const std::string&) { return false; };
  // A node that reports an older copy of a directory is a violation, unless it is among these.
  std::set<BrokerId> restored;
  // The same for a leader that lacks committed records.
  bool may_forget_records = false;
  // Whether a partition with several replicas depends on this node's disk alone, because the disks of others failed.
  [[nodiscard]] bool has_last_complete_replica(size_t node) const;
  // Whether no acknowledged record may be lost, because fewer than kMinIsr replicas are lost.
  [[nodiscard]] bool tolerates_losses(const TopicPartition& partition) const;
  // What has happened, and how often.
  [[nodiscard]] std::map<std::string, uint64_t> counts() const;

 private:
  // What was last seen of a node.
  struct NodeSnapshot {
    ImagePtr image;
    LeaderEpoch epoch = kNoLeaderEpoch;
    uint64_t lines = 0;
  };

  void count_partition_changes(const MetadataImage& image);
  void check_stray_replica(BrokerId node, std::string_view line);
  void forget_recovered_nodes();

  World& world_;
  ClusterInvariants invariants_;
  std::vector<NodeSnapshot> snapshots_;
  ImagePtr newest_;
  std::set<std::string> loss_reports_;
  std::set<std::pair<std::string, BrokerId>> under_repair_;  // partitions by their text
  std::map<std::string, uint64_t> log_counts_;               // by the counter's name
  // The nodes that count as lost, with the registration that has ended.
  std::map<TopicPartition, std::map<BrokerId, int64_t>> lost_;
  uint64_t isr_changes_ = 0;
  uint64_t leader_changes_ = 0;
  BrokerId new_leader_ = kNoBroker;
};

}  // namespace ottla::sim
