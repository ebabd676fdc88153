// The schema registry's timeouts. docs/internals/schema-registry.md describes what clients see when they expire.
#pragma once

#include "core/foundation/base/time.h"

namespace ottla {

// Every request gets a response within this time.
inline constexpr Duration kRegistryRequestTimeout = Duration::from_s(10);
// A fetch from the leader fails if there is no response within this time.
inline constexpr Duration kRegistryFetchTimeout = Duration::from_s(2);
// Without a leader, a read waits this long before it falls back to the node's possibly stale view.
inline constexpr Duration kRegistryStaleAfter = Duration::from_s(1);
inline constexpr Duration kRegistryRetryDelay = Duration::from_ms(50);
inline constexpr Duration kRegistryRefreshInterval = Duration::from_s(1);

}  // namespace ottla
