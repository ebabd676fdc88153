// Agents that treat partitions as administrators and consumers do: one asks where they end, the other moves their
// copies from machine to machine.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

// Asks for the latest offset of partitions. It must never fall, unless a power cut has taken records, or the answer
// comes from a leader that was replaced meanwhile.
class ListOffsetsClient {
 public:
  ListOffsetsClient(World& world, Invariants& invariants, std::vector<TopicPartition> partitions);

 private:
  struct Told {
    Offset end;
    LeaderEpoch epoch = kNoLeaderEpoch;
    size_t losses = 0;  // of the partition, when it was asked
  };
  void act();
  void answered(const TopicPartition& partition, const Told& now);

  Invariants& invariants_;
  std::vector<TopicPartition> partitions_;
  Prng prng_;
  SimClient& client_;
  bool asking_ = false;
  std::map<TopicPartition, Told> told_;
  PeriodicTask task_;
};

// Gives partitions other replicas, as many as before, and takes some of these moves back.
class ReassignmentClient {
 public:
  ReassignmentClient(World& world, Invariants& invariants, std::vector<TopicPartition> partitions, size_t replication_factor);

  [[nodiscard]] uint64_t reassignment_count() const { return reassignments_; }
  [[nodiscard]] bool idle() const { return !asking_; }
  void rest() { task_.stop(); }
  // Where copies must be in the end, by the moves that were acknowledged last. A request that got no answer may be
  // carried out late, so nothing is known of its partition any more.
  [[nodiscard]] const std::map<TopicPartition, std::vector<BrokerId>>& wanted() const { return wanted_; }

 private:
  void act();
  void answered(const TopicPartition& partition, const std::vector<int32_t>& replicas, ErrorCode error);

  Invariants& invariants_;
  std::vector<TopicPartition> partitions_;
  size_t replication_factor_;
  size_t machine_count_;
  Prng prng_;
  SimClient& client_;
  bool asking_ = false;
  uint64_t reassignments_ = 0;
  std::map<TopicPartition, std::vector<BrokerId>> wanted_;
  std::set<TopicPartition> uncertain_;
  PeriodicTask task_;
};

}  // namespace ottla::sim
