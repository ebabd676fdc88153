// The limits of a node's HTTP ports. Each port has a fixed MemoryPart, so that the clients of one port cannot make the
// node close connections at another.
#pragma once

#include "cluster/server/node/config/resource_limits.h"
#include "cluster/server/node/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/limit_report.h"

namespace ottla {

struct HttpLimits {
  HttpLimits() = default;
  // Nodes that share a loop also share one port, which gets the memory of all of them.
  explicit HttpLimits(const NodeOptions& options)
      : budget(memory_budget(*options.settings, options.links == nullptr ? 1 : options.nodes_in_process)),
        failed_login_delay(Duration::from_ms(options.settings->get(settings::kConnectionFailedAuthenticationDelayMs))) {
  }

  MemoryBudget budget;
  Duration failed_login_delay;
};

}  // namespace ottla
