// Takes the place of core/metadata/ottla_version.cc in the program ottla_next, which stands for a later release.
#include "core/metadata/features.h"

namespace ottla {

int16_t highest_ottla_version() { return 100; }

}  // namespace ottla
