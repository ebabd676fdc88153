// How long the schema registry waits. docs/internals/schema-registry.md says what clients see then.
#pragma once

#include "core/foundation/base/time.h"

namespace ottla {

inline constexpr Duration kRegistryRequestTimeout = Duration::from_s(10);  // every request has a response by then
inline constexpr Duration kRegistryFetchTimeout = Duration::from_s(2);     // a silent leader counts as none after this
inline constexpr Duration kRegistryStaleAfter = Duration::from_s(1);       // a read waits this long without a leader
inline constexpr Duration kRegistryRetryDelay = Duration::from_ms(50);
inline constexpr Duration kRegistryRefreshInterval = Duration::from_s(1);

}  // namespace ottla
