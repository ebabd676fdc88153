#include "cluster/node/faults/context.h"

namespace ottla::faults {

Subject disk_faults() { return {}; }

}  // namespace ottla::faults
