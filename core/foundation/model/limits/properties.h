// Limits on settings and their files.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This bounds a file of settings, certificates or keys.
inline constexpr size_t kPropertiesSizeMax = kMiB;
inline constexpr size_t kPropertiesCountMax = 10'000;
// A name's prefix counts, too.
inline constexpr size_t kSettingNameSizeMax = 1024;
// The longest values are certificates in PEM.
inline constexpr size_t kSettingValueSizeMax = 64 * kKiB;
inline constexpr size_t kSettingListMax = 1000;

}  // namespace ottla::limits
