// Drains a node as `ottla cluster drain` does: cordons it, and requests the planner's moves until it has no replica.
// Some drains are cancelled on the way. It reads the newest metadata that any node had, and repeats what has failed.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "core/sim/world/invariants/cluster_monitor.h"
#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

class DrainClient {
 public:
  DrainClient(World& world, const ClusterMonitor& monitor, Invariants& invariants);

  // The node is cordoned and has no replica, or the drain is cancelled.
  [[nodiscard]] bool is_done() const { return is_done_; }
  [[nodiscard]] bool is_cancelled() const { return cancel_at_.has_value(); }
  // A drained node gets no replica again, and each partition that was moved keeps its replication factor.
  void check_final_state();

 private:
  using Moves = std::map<TopicPartition, std::vector<int32_t>>;  // no replicas: cancels the partition's reassignment

  void act();
  void drain(const MetadataImage& image);
  void cancel(const MetadataImage& image);
  Moves plan(const MetadataImage& image);
  void set_cordon(bool is_set);
  void reassign(Moves moves);
  void check_stays_empty();

  World& world_;
  const ClusterMonitor& monitor_;
  Invariants& invariants_;
  Prng prng_;
  SimClient& client_;
  const BrokerId node_;
  const Instant start_at_;
  std::optional<Instant> cancel_at_;
  bool in_flight_ = false;
  bool is_done_ = false;
  // The replication factors that the moved partitions had before their moves.
  std::map<TopicPartition, size_t> factors_;
  PeriodicTask task_;
};

}  // namespace ottla::sim
