// GetTelemetrySubscriptions, version 0: UNSUPPORTED_VERSION. This broker receives no metrics of clients, so it does not
// list the API, like a broker of Kafka's without a receiver.
#include "core/protocol/wire/messages/71_get_telemetry_subscriptions.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::get_telemetry_subscriptions {

void handle(Services&, RequestContextPtr context, const wire::GetTelemetrySubscriptionsRequest&) {
  context->respond_with_error<wire::GetTelemetrySubscriptionsResponse>(ErrorCode::unsupported_version);
}

}  // namespace ottla::api::get_telemetry_subscriptions
