#include "cluster/node/faults/context.h"

namespace ottla::faults {

Subject chaos_faults() { return {}; }

}  // namespace ottla::faults
