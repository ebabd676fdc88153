// Slow disks, full disks and power cuts. Nothing stands between a broker and its files, so unused faults cost nothing.
#pragma once

#include <string>

#include "cluster/server/faults/context.h"

namespace ottla::faults {

// A step for Context::wait(): whether the live nodes know of each disk that was filled or freed. It passes over nodes
// that may be unable to tell the controller.
std::string find_unreported_disk(const Context& context, const LocalNodes& nodes);

}  // namespace ottla::faults
