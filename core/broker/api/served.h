// The APIs that this broker serves: served.inc as data. ApiVersions lists exactly these, or those for controllers. As
// in Kafka, a request for another API or version closes its connection.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "core/broker/connection/supported_api.h"
#include "core/foundation/base/log_sink.h"

namespace ottla {

std::span<const SupportedApi> supported_apis();  // ascending keys
const SupportedApi* find_supported_api(int16_t key);
// Whether a controller has this API, too. Its listeners serve the others as well, but do not list them.
bool is_controller_api(int16_t key);

// Decodes the request's body into its arena and returns the message. Null if it is malformed or names too much; the
// connection is closed then.
const void* decode_body(RequestContext& context, const Services& services);

}  // namespace ottla
