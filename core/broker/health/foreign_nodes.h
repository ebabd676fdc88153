// Lists the nodes of other clusters with which this node has recently refused a link.
//
// A node that starts without its volume and without ottla.join founds a second cluster at its old address. Its former
// peers keep connecting to it. Both sides report the conflict, and neither stops. While former peers claim a new
// single-node cluster in this way, it refuses writes, because its clients mistake it for the old cluster.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/broker/runtime/broker_state.h"

namespace ottla {

class ForeignNodes {
 public:
  explicit ForeignNodes(const BrokerState& broker) : broker_(broker) {}

  // Records a refused link. `is_caller` means that the foreign node connected to this one, and so considers it a member
  // of its cluster. `is_formatted` means that this process formatted the data directories.
  void add(BrokerId node, std::string_view address, bool is_caller, bool is_formatted);
  void tick();

  // Returns the foreign nodes, each in the form "node 1 at host:port".
  [[nodiscard]] std::vector<std::string> list() const;
  [[nodiscard]] bool is_claimed() const;

 private:
  const BrokerState& broker_;
  std::map<std::string, Instant> refused_at_;
  Instant started_at_ = Instant::never();
  Instant claimed_until_ = Instant::from_ns(INT64_MIN);
};

}  // namespace ottla
