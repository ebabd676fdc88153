// GetTelemetrySubscriptions, version 0: UNSUPPORTED_VERSION. This broker receives no metrics of clients, so it does not
// list the API, like a broker of Kafka's without a receiver.
#include "core/protocol/wire/messages/71_get_telemetry_subscriptions.h"
#include "core/broker/api/handlers.h"
#include "core/broker/connection/request_context.h"

namespace ottla::api::get_telemetry_subscriptions {

void handle(Services&, RequestContextPtr context, const wire::GetTelemetrySubscriptionsRequest&) {
  wire::GetTelemetrySubscriptionsResponse response;
  response.error_code = static_cast<int16_t>(ErrorCode::unsupported_version);
  context->respond(response);
}

}  // namespace ottla::api::get_telemetry_subscriptions
