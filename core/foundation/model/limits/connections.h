// Limits on a broker's connections and their buffers (core/broker/connection).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// Bytes that a connection may send before a valid request header was read. This limits headers, too.
inline constexpr size_t kReceivedBeforeHeaderMax = 64 * kKiB;
inline constexpr size_t kReceiveBufferMin = 16 * kKiB;
// A connection gets a buffer as large as its last frame from the beginning, up to the first limit. The second one is
// for all buffers together. Beyond it a connection reads only a little more than its present frame.
inline constexpr size_t kReceiveBufferExpectedMax = kMiB + 128 * kKiB;
inline constexpr size_t kReceiveBuffersExpectedMax = 32 * kMiB;
// Smaller frames are copied out of the receive buffer.
inline constexpr size_t kFrameCopiedMax = 4 * kKiB;

// This counts the requests of one connection that have begun and have no response yet.
inline constexpr size_t kRequestsInFlightMax = 32;
// librdkafka sends a Produce request for each partition, and a sync round should take all of them. So a connection may
// have more small ones in flight, up to this number and this size of all their frames.
inline constexpr size_t kProducesInFlightMax = 1024;
inline constexpr size_t kProducesInFlightSizeMax = kMiB;
// A connection with more unsent output begins no further request.
inline constexpr size_t kOutputUnsentMax = kMiB;
// A close waits for unsent output only if that takes at most this much memory.
inline constexpr size_t kClosingOutputSizeMax = 16 * kKiB;

// The pools keep this much for reuse: the bytes of free buffers, the free requests, and the bytes of those requests'
// arenas.
inline constexpr size_t kPooledBlockBytesMax = 16 * kMiB;
inline constexpr size_t kPooledRequestsMax = 256;
inline constexpr size_t kPooledRequestsSizeMax = 4 * kMiB;

// This counts the connections that have not authenticated yet.
inline constexpr size_t kPendingAuthenticationsMax = 1000;
// The responses to more requests would not fit the socket of such a connection.
inline constexpr size_t kUnauthenticatedRequestsMax = 16;

}  // namespace ottla::limits
