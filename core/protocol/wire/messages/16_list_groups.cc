#include "core/protocol/wire/messages/16_list_groups.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ListGroupsRequest);
OTTLA_WIRE_MESSAGE(ListGroupsResponse);

}  // namespace ottla::wire
