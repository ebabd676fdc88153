// Records the nodes with their part in the quorum, and the links between them.
#pragma once

#include <set>
#include <utility>
#include <vector>

#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/recording/recording.h"

namespace ottla::sim {

class NodeRecorder {
 public:
  NodeRecorder(LabWorld& world, Recording& recording) : world_(world), recording_(recording) {}

  void sample(BrokerId node);
  // Only steps change the links.
  void sample_links();

 private:
  void sample_faults(BrokerId node, StateObject& state);
  void sample_quorum(BrokerId node, StateObject& state);
  [[nodiscard]] bool is_killed_in_plain_sight(BrokerId node) const;
  void add_link_event(const std::vector<std::pair<BrokerId, BrokerId>>& links, bool is_cut);

  LabWorld& world_;
  Recording& recording_;
  BrokerId controller_ = kNoBroker;  // the latest
};

}  // namespace ottla::sim
