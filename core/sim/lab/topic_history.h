// What each node had of a partition, and which role it had in its own view, from the beginning until now.
#pragma once

#include <map>
#include <vector>

#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/leader_log.h"
#include "core/sim/lab/table.h"

namespace ottla::sim {

class TopicHistory {
 public:
  TopicHistory(LabWorld& world, TopicPartition partition) : world_(world), partition_(std::move(partition)) {}

  [[nodiscard]] const TopicPartition& partition() const { return partition_; }
  [[nodiscard]] const LeaderLog& leader_log() const { return leader_log_; }
  // Samples the node, and the others too if the metadata have changed. A row is kept if it differs from the last.
  void sample(BrokerId node);
  void sample_all();
  // A row for each change, and one from now for each node.
  [[nodiscard]] Table table() const;

 private:
  enum class Role : uint8_t { none, starting, follower, leader, failed };
  struct State {
    bool alive = false;
    Role role = Role::none;
    LeaderEpoch epoch = kNoLeaderEpoch;
    Offset log_start{0};
    Offset log_end{0};
    Offset synced_end{0};
    Offset high_watermark{0};
    bool in_isr = false;
    friend bool operator==(const State&, const State&) = default;
  };
  struct Row {
    Duration at;
    BrokerId node;
    State state;
  };
  static void add(Table& table, const Row& row);
  void record_state(BrokerId node);
  [[nodiscard]] const PartitionImage* find() const;  // null: it is not there any more
  void trace_change(const PartitionImage& image) const;

  LabWorld& world_;
  const TopicPartition partition_;
  ImagePtr image_;
  LeaderLog leader_log_;
  std::vector<Row> rows_;
  std::map<BrokerId, State> last_;
};

}  // namespace ottla::sim
