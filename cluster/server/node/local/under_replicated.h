// Finds under-replicated partitions in a cluster that runs in this process.
#pragma once

#include <string>

#include "cluster/server/node/local/local_nodes.h"

namespace ottla {

// The newest metadata that a node has. Others may still name replicas that have just been lost.
ImagePtr newest_image(const LocalNodes& nodes);

// Names the first partition whose replicas are not all in sync, and the reason: "orders-0: node 3, which has a replica,
// is not in sync". Empty if there is none. Call it on the loop's thread.
std::string find_under_replicated_partition(const LocalNodes& nodes);

}  // namespace ottla
