#include "core/protocol/wire/messages/68_consumer_group_heartbeat.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ConsumerGroupHeartbeatRequest);
OTTLA_WIRE_MESSAGE(ConsumerGroupHeartbeatResponse);

}  // namespace ottla::wire
