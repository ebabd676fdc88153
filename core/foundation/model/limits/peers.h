// Limits on the links between nodes (cluster/transport/rpc/peer.capnp).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This counts the nodes that a node knows.
inline constexpr size_t kPeersMax = 10'000;
// This counts the connections that have not authenticated yet.
inline constexpr size_t kUnauthenticatedPeersMax = 64;
// This bounds all that a peer sends before it authenticates.
inline constexpr size_t kUnauthenticatedPeerSizeMax = 64 * kKiB;

// Larger requests take the data connection.
inline constexpr size_t kPeerControlSizeMax = 64 * kKiB;
// The largest message is a forwarded request.
inline constexpr size_t kPeerMessageSizeMax = kFrameSizeMax + kMiB;
// This bounds the bytes that were sent to one node and are not acknowledged.
inline constexpr size_t kPeerInFlightSizeMax = 2 * kPeerMessageSizeMax;
// This counts the messages of one node that have arrived out of order.
inline constexpr size_t kPeerOutOfOrderMax = 10'000;

// This counts the partitions in a request about a transaction.
inline constexpr size_t kPeerPartitionsMax = 100;
// This counts the partitions in a request for the lag of groups.
inline constexpr size_t kEndOffsetsPartitionsMax = 1000;

}  // namespace ottla::limits
