// This file has nothing else, so that the tests of upgrades can link a program with a higher level.
#include "core/metadata/features.h"

namespace ottla {

int16_t highest_ottla_version() { return ottla_version::kTieredStorage; }

}  // namespace ottla
