// What a connection needs to know about an API: which versions it has, whether its requests may be pipelined, and which
// function handles them. core/broker/api/served.h has the table.
#pragma once

#include <cstdint>

#include "core/broker/connection/request_context.h"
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

}  // namespace ottla
