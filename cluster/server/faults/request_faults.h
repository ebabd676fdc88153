// Faults on requests, and the request log. The mechanism is in requests/.
#pragma once

#include "cluster/server/faults/context.h"
#include "cluster/server/faults/requests/rules.h"

namespace ottla::faults {

// For steps on the loop. Other faults may add rules of their own.
intercept::Rules& request_rules(const Context& context);

}  // namespace ottla::faults
