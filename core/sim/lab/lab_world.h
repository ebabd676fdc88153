// The world of a simulation that a person steps through: a World whose network and disks are steady, with a clock that
// begins at 0 when the person first lets time run. Everything in the lab is built on it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/sim/lab/broker_view.h"
#include "core/sim/lab/step.h"
#include "core/sim/world/world.h"

namespace ottla::sim {

struct LabOptions {
  uint64_t seed = 1;
  size_t node_count = 3;
  std::map<std::string, std::string> settings{};
  TraceSink trace = nullptr;
};

class LabWorld {
 public:
  enum class NodeState : uint8_t { running, paused, killed, lost_power, stopping, stopped };

  explicit LabWorld(const LabOptions& options);

  // Starts the nodes and waits until they are one cluster.
  LabResult<> start();
  World& world() { return world_; }

  // --- Time
  // Since begin(); until then it is 0.
  [[nodiscard]] Duration now() const { return begun_ ? world_.clock().now() - zero_ : Duration(); }
  [[nodiscard]] bool has_begun() const { return begun_; }
  void begin();
  // What the clocks of the nodes and clients show.
  [[nodiscard]] Timestamp wall_time() const { return SimWallClock().at(world_.clock().now()); }
  // Runs until `done`, or for two minutes. Returns whether it was done.
  bool wait(const std::function<bool()>& done);
  // No wait goes on beyond this time. What waits then counts as done.
  void stop_at(std::optional<Duration> time) {
    stop_at_ = time.has_value() ? std::optional(zero_ + *time) : std::nullopt;
  }

  // --- Nodes, by their numbers from 1 on
  [[nodiscard]] size_t node_count() const { return nodes_.size(); }
  [[nodiscard]] NodeState state(BrokerId node) const { return nodes_[World::index_of(node)]; }
  SimMachine& machine(BrokerId node) { return world_.machine_of(node); }
  // Fails if the node cannot get into this state from its present one. A node becomes `stopped` only by itself.
  [[nodiscard]] LabResult<> check_change(BrokerId node, NodeState next) const;
  // Changes all of these nodes, or none if a check fails.
  LabResult<> change(const std::vector<BrokerId>& nodes, NodeState next);
  std::function<void()> on_stopped;  // a node has finished its clean shutdown
  // The node refuses one more Produce request.
  void refuse_produce(BrokerId node) { ++refusals_[World::index_of(node)]; }
  void cut(BrokerId first, BrokerId second, bool is_cut);
  [[nodiscard]] bool is_cut(BrokerId first, BrokerId second) const {
    return cuts_.contains(std::minmax(first, second));
  }

  // The session timeout of members that use the consumer protocol.
  [[nodiscard]] Duration session() const { return session_; }

  // The newest metadata that a running node has; null if none ever had some.
  const ImagePtr& image();
  // The broker that leads the partition, if it runs and knows that; otherwise null.
  const Broker* leader_of(const TopicPartition& partition);
  // The start of a replica's log. A node that does not run has the one that it had last.
  Offset log_start(BrokerId node, const TopicPartition& partition);
  // Null if there is no such partition; the step then fails with an error that lists what exists.
  const PartitionImage* find(Step& step, const TopicPartition& partition);

 private:
  [[nodiscard]] bool is_one_cluster();
  void remember_log_starts(BrokerId node);

  std::vector<size_t> refusals_;  // by the index of the node; its brokers refer to it
  World world_;
  std::vector<NodeState> nodes_;
  std::set<std::pair<BrokerId, BrokerId>> cuts_;
  std::map<std::pair<BrokerId, TopicPartition>, Offset> last_log_starts_;
  ImagePtr image_;
  Duration session_;
  Instant zero_;
  bool begun_ = false;
  std::optional<Instant> stop_at_;
};

}  // namespace ottla::sim
