// The APIs that this broker serves, built from served.inc. ApiVersions lists these APIs, or on a controller listener
// only those for controllers. As in Kafka, a request for another API or version closes its connection.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "core/broker/connection/supported_api.h"
#include "core/foundation/base/log_sink.h"

namespace ottla {

// Returns the APIs in ascending order of their keys.
std::span<const SupportedApi> supported_apis();
const SupportedApi* find_supported_api(int16_t key);
// Returns whether controller listeners advertise this API. They serve the other APIs as well, but do not list them.
bool is_controller_api(int16_t key);

// Decodes the request's body into its arena and returns the message. If the body is malformed or exceeds the limits on
// elements and text, closes the connection and returns null.
const void* decode_body(RequestContext& context, const Services& services);

}  // namespace ottla
