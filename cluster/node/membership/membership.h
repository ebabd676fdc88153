// Finds out which node this is and to which cluster it belongs, before its broker starts. There are three cases:
//
//   the settings name other nodes, with which it founds a cluster     ClusterFinder
//   it joins a cluster                                                ClusterJoiner
//   it founds a cluster alone                                         nobody is asked
//
// A node keeps the id that its data directory names.
#pragma once

#include <optional>
#include <vector>

#include "cluster/node/node.h"
#include "cluster/node/config/ports.h"

namespace ottla {

// Fills in what the broker has to know, sets node.id, and tells the links where the others are. Runs the loop while it
// asks them. `owner`: of the data directories, unless they are new.
Result<NodeOrigin, StartError> find_membership(Loop& loop, const NodeOptions& options,
                                               const std::optional<DirectoryOwner>& owner,
                                               std::vector<BoundListener>& clients,
                                               std::vector<BoundListener>& controllers, BrokerOptions& broker);

}  // namespace ottla
