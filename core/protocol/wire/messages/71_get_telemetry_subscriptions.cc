#include "core/protocol/wire/messages/71_get_telemetry_subscriptions.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(GetTelemetrySubscriptionsRequest);
OTTLA_WIRE_MESSAGE(GetTelemetrySubscriptionsResponse);

}  // namespace ottla::wire
