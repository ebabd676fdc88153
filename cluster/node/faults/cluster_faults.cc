#include "cluster/node/faults/context.h"

namespace ottla::faults {

Subject cluster_faults() { return {}; }

}  // namespace ottla::faults
