// GetTelemetrySubscriptions, version 0: always UNSUPPORTED_VERSION. This broker accepts no client metrics, so it does
// not advertise the API, like a Kafka broker without a telemetry receiver.
#include "core/protocol/wire/messages/71_get_telemetry_subscriptions.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::get_telemetry_subscriptions {

void handle(Services&, RequestContextPtr context, const wire::GetTelemetrySubscriptionsRequest&) {
  context->respond_with_error<wire::GetTelemetrySubscriptionsResponse>(ErrorCode::unsupported_version);
}

}  // namespace ottla::api::get_telemetry_subscriptions
