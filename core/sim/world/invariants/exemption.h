// An exemption excuses what would otherwise violate an invariant. Each run counts those that it has used, and
// docs/internals/simulator-tables.md is generated from their list, exemptions.inc.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/sim/world/counts.h"

namespace ottla::sim {

enum class Exemption : uint8_t {
#define OTTLA_EXEMPTION(name, what, why) name,
#include "core/sim/world/invariants/exemptions.inc"
#undef OTTLA_EXEMPTION
};

inline constexpr std::string_view kExemptionNames[] = {
#define OTTLA_EXEMPTION(name, what, why) #name,
#include "core/sim/world/invariants/exemptions.inc"
#undef OTTLA_EXEMPTION
};
using ExemptionCounts = Counts<Exemption, std::size(kExemptionNames)>;

}  // namespace ottla::sim
