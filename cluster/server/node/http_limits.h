// What a node's settings allow its HTTP ports. Each has a fixed part of MemoryShare::http, so that the clients of one
// cannot close those of another.
#pragma once

#include "cluster/server/node/config/memory_limit.h"
#include "cluster/server/node/node.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/settings_handles.h"

namespace ottla {

struct HttpLimits {
  HttpLimits() = default;
  // The nodes of one loop give their parts to the one port.
  explicit HttpLimits(const NodeOptions& options)
      : budget(memory_budget(*options.settings, options.links == nullptr ? 1 : options.nodes_in_process)),
        failed_login_delay(Duration::from_ms(options.settings->get(settings::kConnectionFailedAuthenticationDelayMs))) {
  }

  MemoryBudget budget;
  Duration failed_login_delay;
  size_t registry_size = budget.of(MemoryShare::http) / 2;
  size_t metrics_size = budget.of(MemoryShare::http) / 4;
  size_t console_size = budget.of(MemoryShare::http) / 4;
  size_t console_operations_size = budget.size() / 8;  // beside the shares, because the console is a client
};

}  // namespace ottla
