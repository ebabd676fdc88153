// PushTelemetry, version 0: UNSUPPORTED_VERSION. This broker receives no metrics of clients, so it does not list the
// API, like a broker of Kafka's without a receiver.
#include "core/protocol/wire/messages/72_push_telemetry.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::push_telemetry {

void handle(Services&, RequestContextPtr context, const wire::PushTelemetryRequest&) {
  context->respond_with_error<wire::PushTelemetryResponse>(ErrorCode::unsupported_version);
}

}  // namespace ottla::api::push_telemetry
