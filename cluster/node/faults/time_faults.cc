#include "cluster/node/faults/context.h"

namespace ottla::faults {

Subject time_faults() { return {}; }

}  // namespace ottla::faults
