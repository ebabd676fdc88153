// Kills, pauses and cuts off the nodes of one process, for an embedded cluster and for its console. It checks each
// request, and its errors say what is wrong. Nodes are numbered from 1. It belongs to the nodes' loop.
#pragma once

#include "cluster/console/options.h"
#include "cluster/node/local/local_nodes.h"

namespace ottla {

class NodeFaults final : public console::Faults {
 public:
  using Outcome = Result<void, StartError>;
  enum class State : uint8_t { running, paused, killed };

  // The nodes outlive this object. `only_id` is the id of a node that is alone; several have their numbers as ids.
  explicit NodeFaults(LocalNodes& nodes, int32_t only_id = 1) : nodes_(nodes), only_id_(only_id) {}

  [[nodiscard]] Result<State, StartError> state(int32_t number) const;
  Outcome kill(int32_t number);
  Outcome start(int32_t number);  // it does not wait until the node is ready
  Outcome pause(int32_t number);
  Outcome resume(int32_t number);
  Outcome cut(int32_t one, int32_t other);
  Outcome heal(int32_t one, int32_t other);

  [[nodiscard]] std::vector<console::Faults::Node> nodes() const override;
  Result<void, std::string> inject(std::string_view fault, int32_t node) override;

 private:
  [[nodiscard]] Result<ottla::Node*, StartError> find_running(int32_t number) const;
  [[nodiscard]] Outcome check_link(int32_t one, int32_t other, bool is_cut) const;
  // Cuts or heals all links of a node.
  Outcome set_links(int32_t number, bool are_cut);

  LocalNodes& nodes_;
  const int32_t only_id_;
};

}  // namespace ottla
