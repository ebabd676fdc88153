#include "core/protocol/wire/messages/72_push_telemetry.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(PushTelemetryRequest);
OTTLA_WIRE_MESSAGE(PushTelemetryResponse);

}  // namespace ottla::wire
