#include "core/protocol/wire/messages/46_list_partition_reassignments.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ListPartitionReassignmentsRequest);
OTTLA_WIRE_MESSAGE(ListPartitionReassignmentsResponse);

}  // namespace ottla::wire
