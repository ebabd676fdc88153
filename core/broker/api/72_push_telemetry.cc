// PushTelemetry, version 0: UNSUPPORTED_VERSION. This broker receives no metrics of clients, so it does not list the
// API, like a broker of Kafka's without a receiver.
#include "core/protocol/wire/messages/72_push_telemetry.h"
#include "core/broker/api/handlers.h"
#include "core/broker/connection/request_context.h"

namespace ottla::api::push_telemetry {

void handle(Services&, RequestContextPtr context, const wire::PushTelemetryRequest&) {
  wire::PushTelemetryResponse response;
  response.error_code = static_cast<int16_t>(ErrorCode::unsupported_version);
  context->respond(response);
}

}  // namespace ottla::api::push_telemetry
