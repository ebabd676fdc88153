#include "core/protocol/wire/messages/12_heartbeat.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(HeartbeatRequest);
OTTLA_WIRE_MESSAGE(HeartbeatResponse);

}  // namespace ottla::wire
