// PushTelemetry, version 0: always UNSUPPORTED_VERSION. This broker accepts no client metrics, so it does not advertise
// the API, like a Kafka broker without a telemetry receiver.
#include "core/protocol/wire/messages/72_push_telemetry.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::push_telemetry {

void handle(Services&, RequestContextPtr context, const wire::PushTelemetryRequest&) {
  context->respond_with_error<wire::PushTelemetryResponse>(ErrorCode::unsupported_version);
}

}  // namespace ottla::api::push_telemetry
