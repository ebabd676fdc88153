// Looks at the nodes of a cluster after each of their turns: whether they keep their promises about the metadata, and
// what their log lines tell of.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/sim/world/invariants/cluster_invariants.h"
#include "core/sim/world/world.h"

namespace ottla::sim {

class ClusterMonitor {
 public:
  ClusterMonitor(World& world, Invariants& invariants) : world_(world), invariants_(invariants), seen_(world.machine_count()) {}

  ClusterInvariants& invariants() { return invariants_; }
  // Called after a turn of the node. Returns whether the node has come to another epoch of the quorum.
  bool look(size_t node);
  // Why the nodes are not one cluster at the moment; empty if they are.
  [[nodiscard]] std::string disagreement();
  // Whether the partition has a copy on this node, by the newest metadata that any node had.
  [[nodiscard]] bool is_on(size_t node, const TopicPartition& partition) const;

  // The leader of a partition that has just got another leader, or one more copy in sync. kNoBroker: none has since the
  // last call.
  BrokerId take_tested_leader() { return std::exchange(tested_leader_, kNoBroker); }
  // What a partition still lacks: a leader, a copy that is in sync, or the end of a move. Empty if nothing.
  [[nodiscard]] std::string unhealthy_partition() const { return unhealthy_partition(*newest_); }
  [[nodiscard]] static std::string unhealthy_partition(const MetadataImage& image);
  // The partition, by the newest metadata that any node had; null if there is none.
  [[nodiscard]] const PartitionImage* find(const TopicPartition& partition) const;

  // What a node loses with its memory. It counts as lost for a partition until it is back in the in-sync set.
  static constexpr size_t kMinIsr = 2;  // of partitions with several copies
  void lost_power(size_t node);
  // Whether no acknowledged record may be lost, because fewer copies than kMinIsr are.
  [[nodiscard]] bool bears_losses(const TopicPartition& partition) const;
  // What has happened, and how often.
  [[nodiscard]] std::map<std::string, uint64_t> counts() const;

 private:
  // What was last seen of a node.
  struct Seen {
    ImagePtr image;
    LeaderEpoch epoch = kNoLeaderEpoch;
    uint64_t lines = 0;
  };

  void count_changes(const MetadataImage& image);
  void judge_stray(BrokerId node, std::string_view line);
  void find_those_back();

  World& world_;
  ClusterInvariants invariants_;
  std::vector<Seen> seen_;
  ImagePtr newest_;
  std::map<std::string, uint64_t> told_;  // by log lines
  // The nodes that count as lost, with the registration that has ended.
  std::map<TopicPartition, std::map<BrokerId, int64_t>> lost_;
  uint64_t isr_changes_ = 0;
  uint64_t leader_changes_ = 0;
  BrokerId tested_leader_ = kNoBroker;
};

}  // namespace ottla::sim
