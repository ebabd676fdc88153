#include "core/protocol/wire/messages/42_delete_groups.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DeleteGroupsRequest);
OTTLA_WIRE_MESSAGE(DeleteGroupsResponse);

}  // namespace ottla::wire
