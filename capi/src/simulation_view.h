// The console's page on simulations. The page's URL has the seed and the steps, and each request runs them again. So the
// console shares nothing with the simulation that it was opened for.
#pragma once

#include <string>

#include "cluster/server/console/options.h"
#include "core/sim/lab/lab.h"

namespace ottla::capi {

// The operation "simulate" (console::Simulate).
std::string simulate(const JsonValue& arguments, const std::function<bool()>& must_stop);
// The page that shows this lab: "/simulation?seed=7&...".
std::string simulation_page(const sim::Lab& lab);

}  // namespace ottla::capi
