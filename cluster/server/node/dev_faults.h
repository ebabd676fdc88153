// What a program that runs a cluster for tests needs of its faults. They act on the nodes, so they are in a module
// above this one: cluster/server/faults/control.h implements this, and says in which order to call it.
#pragma once

#include <memory>

#include "cluster/server/console/options.h"
#include "cluster/server/node/local/local_nodes.h"

namespace ottla {

class DevFaults : public console::Faults {
 public:
  // As LocalNodes::start().
  virtual Result<std::unique_ptr<LocalNodes>, StartError> start_nodes(const NodeOptions& options, size_t count) = 0;
  // Makes all operations give up. It may be called again.
  virtual void close() = 0;
};

// The loop must outlive the result.
using MakeDevFaults = std::unique_ptr<DevFaults> (*)(Loop& loop);

}  // namespace ottla
