#include "core/protocol/wire/messages/76_share_group_heartbeat.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ShareGroupHeartbeatRequest);
OTTLA_WIRE_MESSAGE(ShareGroupHeartbeatResponse);

}  // namespace ottla::wire
