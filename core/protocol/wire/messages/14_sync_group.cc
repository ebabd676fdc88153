#include "core/protocol/wire/messages/14_sync_group.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(SyncGroupRequest);
OTTLA_WIRE_MESSAGE(SyncGroupResponse);

}  // namespace ottla::wire
