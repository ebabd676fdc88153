// Builds the world that a fault plan describes: its machines, their resources and settings, and its network.
#pragma once

#include "core/sim/world/faults/fault_plan.h"
#include "core/sim/world/world.h"

namespace ottla::sim {

inline constexpr Duration kScrubInterval = Duration::from_ms(700);  // in runs with bit flips

// All nodes get `settings`, in place of those that are drawn here.
WorldOptions draw_world(const FaultPlan& plan, const RunProfile& profile, NodeSettings settings, Prng& prng);

}  // namespace ottla::sim
