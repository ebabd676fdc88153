// Limits of the HTTP server and client (cluster/transport/http).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This bounds the body of a request.
inline constexpr size_t kHttpBodySizeMax = 4 * kMiB;
// This bounds the first line and the headers, which may have a large token.
inline constexpr size_t kHttpHeadSizeMax = 32 * kKiB;
inline constexpr size_t kHttpHeadersMax = 100;
// Our client accepts no larger response.
inline constexpr size_t kHttpResponseSizeMax = 256 * kMiB;

// One port accepts this many connections, if it has enough descriptors.
inline constexpr size_t kHttpConnectionsMax = 2048;
// A connection is closed after this many requests without authentication.
inline constexpr size_t kHttpUnauthenticatedRequestsMax = 16;
// While a connection has more unsent output, its next request waits.
inline constexpr size_t kHttpUnsentSizeMax = 64 * kKiB;
// This bounds the buffers of a port that belongs to no node.
inline constexpr size_t kHttpBufferedSizeMax = 64 * kMiB;
// Beyond this size, a connection gets one small read in a turn.
inline constexpr size_t kHttpTurnReadSizeMax = 256 * kKiB;

}  // namespace ottla::limits
