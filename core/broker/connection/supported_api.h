// What a connection needs to know about an API: which versions it has, whether its requests may be pipelined, and which
// function handles them. core/broker/api/served.h has the table.
#pragma once

#include <cstdint>

#include "core/broker/connection/request_context.h"
#include "core/protocol/wire/registry.h"

namespace ottla {

struct Services;

// This says whether a request may be in flight together with others of its connection. Pipelined requests are begun and
// answered in order, so a producer's batches are appended in the order in which they were sent. An exclusive request
// begins only when all earlier ones are answered, and blocks all later ones.
//
// A read-only request is exclusive. Its response has to wait for the earlier ones anyway, and would otherwise show an
// older state than they do. For example, Kafka Streams stalls if ListOffsets returns an end offset below the records of
// the preceding Fetch. Metadata and FindCoordinator are exceptions, because they may wait for the controller and
// clients expect their responses to be stale.
enum class ApiOrder : uint8_t { pipelined, exclusive };

struct SupportedApi {
  int16_t key;
  ApiOrder order;
  // Decodes the body and calls the handler. A malformed body closes the connection.
  void (*handle)(Services&, RequestContextPtr);

  [[nodiscard]] const wire::ApiInfo& api() const { return *wire::find_api(key); }
  // ApiVersions is accepted in any version, because a client that sends it does not know the broker's versions yet.
  [[nodiscard]] bool takes(wire::Version version) const {
    return api().versions().contains(version) || (key == kApiVersionsKey && version >= 0);
  }

  static constexpr int16_t kApiVersionsKey = 18;
};

}  // namespace ottla
