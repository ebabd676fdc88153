// Identifies one incarnation of a log in its data directory, within one process. A partition that is deleted and
// created again has another number, so results of jobs for the old log are dropped.
#pragma once

#include <cstdint>

#include "core/foundation/base/strong_id.h"

namespace ottla {

using LogNumber = StrongId<struct LogNumberTag, uint64_t>;

}  // namespace ottla
