// The APIs that this broker serves: served.inc as data. ApiVersions lists exactly these, or those for controllers. As
// in Kafka, a request for another API or version closes its connection.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "core/broker/connection/request_context.h"
#include "core/foundation/base/log_sink.h"
#include "core/protocol/wire/registry.h"

namespace ottla {

struct Services;

// Whether a request may be in flight together with others of its connection. Pipelined requests are begun and answered
// in their order, so a producer's batches are appended as they were sent. An exclusive request begins when all
// earlier ones are answered, and holds up all later ones.
//
// A request that only reads is exclusive. Its response has to wait for the earlier ones anyway, and would be older than
// they are. Kafka Streams stalls if ListOffsets names an end below the records of the Fetch before it. Metadata and
// FindCoordinator are the exceptions: they may wait for the controller, and clients expect their responses to be stale.
enum class ApiOrder : uint8_t { pipelined, exclusive };

struct SupportedApi {
  int16_t key;
  ApiOrder order;
  // Decodes the body and calls the handler. A malformed body closes the connection.
  void (*handle)(Services&, RequestContextPtr);

  [[nodiscard]] const wire::ApiInfo& api() const { return *wire::find_api(key); }
  // ApiVersions is taken in any version: a client that sends it does not know our versions yet.
  [[nodiscard]] bool takes(wire::Version version) const {
    return api().versions().contains(version) || (key == kApiVersionsKey && version >= 0);
  }

  static constexpr int16_t kApiVersionsKey = 18;
};

std::span<const SupportedApi> supported_apis();  // ascending keys
const SupportedApi* find_supported_api(int16_t key);
// Whether a controller has this API, too. Its listeners serve the others as well, but do not list them.
bool is_controller_api(int16_t key);

// Decodes the request's body into its arena and returns the message. Null if it is malformed or names too much; the
// connection is closed then.
const void* decode_body(RequestContext& context, const Services& services);

}  // namespace ottla
