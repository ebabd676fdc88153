// Killed and paused nodes, and cut links. Each is a lasting fault in the registry.
#pragma once

#include <string>

#include "cluster/faults/context.h"

namespace ottla::faults {

// --- Steps for the loop. They throw an Error.

// Kills a node that runs or is paused. The description is that of the fault: "node 2 is killed".
Fault kill_node(const Context& context, LocalNodes& nodes, size_t number, std::string description);
// Starts a killed node, and does not wait for it.
void restart_node(const Context& context, LocalNodes& nodes, size_t number);
// Restarts and resumes the nodes, and heals the links, for which the registry has no fault. That includes nodes that
// have failed.
void restore_nodes(const Context& context, LocalNodes& nodes);

// Waits until the nodes that run serve clients. Returns at once if most voters do not run, or a link is cut.
void await_ready(const Context& context);

}  // namespace ottla::faults
