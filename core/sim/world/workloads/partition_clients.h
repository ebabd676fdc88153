// Clients that work on partitions as administrators and consumers do: one lists their latest offsets, the other
// reassigns their replicas.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/sim/world/invariants/cluster_monitor.h"
#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

// Lists the latest offset of partitions. It must never fall, unless a power cut has taken records, or the response
// comes from a leader that was replaced meanwhile.
class ListOffsetsClient {
 public:
  ListOffsetsClient(World& world, Invariants& invariants, std::vector<TopicPartition> partitions);

 private:
  struct Observed {
    Offset end;
    LeaderEpoch epoch = kNoLeaderEpoch;
    // The partition's Invariants::loss_count() when the request was sent.
    size_t losses = 0;
  };
  void act();
  void on_response(const TopicPartition& partition, const Observed& now);

  Invariants& invariants_;
  std::vector<TopicPartition> partitions_;
  Prng prng_;
  SimClient& client_;
  bool in_flight_ = false;
  std::map<TopicPartition, Observed> observed_;
  PeriodicTask task_;
};

// Reassigns partitions, with the same replication factor, and cancels some of these reassignments.
class ReassignmentClient {
 public:
  ReassignmentClient(World& world, Invariants& invariants, std::vector<TopicPartition> partitions,
                     size_t replication_factor);

  [[nodiscard]] uint64_t reassignment_count() const { return reassignments_; }
  [[nodiscard]] bool idle() const { return !in_flight_; }
  void quiesce();
  // Replaces the leader of each partition that the broker follows with a new replica, and prefers that one. The broker
  // then catches up from a log that was copied in its absence.
  void replace_leaders_of(BrokerId follower, const ClusterMonitor& monitor);
  // Where replicas must be in the end, by the reassignments that were acknowledged last. A request that got no response
  // may be carried out late, so nothing is known of its partition any more.
  [[nodiscard]] const std::map<TopicPartition, std::vector<BrokerId>>& target_replicas() const {
    return target_replicas_;
  }

 private:
  struct Move {
    TopicPartition partition;
    // An empty list cancels the partition's reassignment.
    std::vector<int32_t> replicas{};
  };

  [[nodiscard]] Move next_move();
  void act();
  void on_response(const TopicPartition& partition, const std::vector<int32_t>& replicas, ErrorCode error);

  Invariants& invariants_;
  std::vector<TopicPartition> partitions_;
  size_t replication_factor_;
  size_t broker_count_;
  Prng prng_;
  SimClient& client_;
  bool in_flight_ = false;
  uint64_t reassignments_ = 0;
  std::map<TopicPartition, std::vector<BrokerId>> target_replicas_;
  std::set<TopicPartition> uncertain_;
  std::vector<Move> planned_;
  PeriodicTask task_;
};

}  // namespace ottla::sim
