// Runs the search for this node's cluster (core/broker/cluster_search.h) over its links.
//
// A node keeps the id that its data directory names.
#pragma once

#include <optional>
#include <vector>

#include "cluster/server/node/config/ports.h"
#include "cluster/server/node/node.h"

namespace ottla {

// Fills in what the broker has to know, sets node.id, and gives the links the addresses of the other nodes. Runs the
// loop while it queries them. `owner`: of the data directories, unless they are new.
Result<NodeOrigin, StartError> find_membership(Loop& loop, const NodeOptions& options,
                                               const std::optional<DirectoryOwner>& owner,
                                               std::vector<BoundListener>& clients,
                                               std::vector<BoundListener>& controllers, BrokerOptions& broker);

}  // namespace ottla
