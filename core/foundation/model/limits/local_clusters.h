// Limits on nodes that share a process, also in a simulation, and on the faults of such a cluster.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/model/limits/quorum.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

inline constexpr size_t kProcessNodesMax = 100;
// How many of these nodes bootstrap their cluster and vote: all, or the first five if a quorum cannot have that many.
constexpr size_t process_voter_count(size_t node_count) { return node_count <= kQuorumVotersMax ? node_count : 5; }

// This many faults may be active at a time, so that every link of the largest cluster can be cut.
inline constexpr size_t kFaultsMax = 10'000;
// This many faults are remembered after they have ended.
inline constexpr size_t kFaultHistoryMax = 1'000;
// A node delivers the delayed requests of this many closed connections. Those of further connections are lost.
inline constexpr size_t kDelayedClosedConnectionsMax = 256;

inline constexpr size_t kRequestLogEntriesMax = 20'000;
inline constexpr size_t kRequestLogSizeMax = 32 * kMiB;
// This bounds the JSON of one message.
inline constexpr size_t kLoggedMessageSizeMax = 256 * kKiB;
// The report of a failed test lists this many distinct errors.
inline constexpr size_t kClientErrorsMax = 20;

// advance_time(): the calls in a cluster's life, and what they add to one age. That is 200 years: a setting that means
// "for ever" counts as 292 years, and must never be reached.
inline constexpr size_t kTimeAdvancesMax = 100'000;
inline constexpr int64_t kAddedAgeMsMax = int64_t{200} * 365 * 24 * 3600 * 1000;

}  // namespace ottla::limits
