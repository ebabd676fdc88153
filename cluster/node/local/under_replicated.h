// Whether every partition of a cluster in this process has all its copies, and which one lacks something.
#pragma once

#include <string>

#include "cluster/node/local/local_nodes.h"

namespace ottla {

// Names the first partition whose copies are not all in sync, and says why: "orders-0: its copy on node 3 is not in
// sync". Empty if nothing is missing. Call it on the loop's thread.
std::string find_under_replicated_partition(const LocalNodes& nodes);

}  // namespace ottla
