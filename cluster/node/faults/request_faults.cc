#include "cluster/node/faults/context.h"

namespace ottla::faults {

Subject request_faults() { return {}; }

}  // namespace ottla::faults
