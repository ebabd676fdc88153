// The life of nodes. A node that is stopped, killed or paused is a lasting fault in the registry, and so is a cut link.
#pragma once

#include <string>

#include "cluster/server/faults/context.h"

namespace ottla::faults {

// --- Steps for the loop. They throw an Error.

// Kills a node that runs or is paused. The description is that of the fault: "node 2 is killed".
Fault kill_node(const Context& context, LocalNodes& nodes, size_t number, std::string description);
// Starts a stopped or killed node, and does not wait for it.
void restart_node(const Context& context, LocalNodes& nodes, size_t number);
// Restarts and resumes the nodes, and heals the links, for which the registry has no fault. That includes nodes that
// have failed, or are stopping.
void restore_nodes(const Context& context, LocalNodes& nodes);
// Null during an election.
Node* find_controller(const Context& context, const LocalNodes& nodes);
// For Context::wait(): whether all nodes serve clients, and all replicas are in sync.
std::string find_unhealed(const LocalNodes& nodes);

// Waits until the nodes that run serve clients. Returns at once if most voters do not run, or a link is cut.
void await_ready(const Context& context);

}  // namespace ottla::faults
