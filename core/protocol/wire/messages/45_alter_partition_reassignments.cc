#include "core/protocol/wire/messages/45_alter_partition_reassignments.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(AlterPartitionReassignmentsRequest);
OTTLA_WIRE_MESSAGE(AlterPartitionReassignmentsResponse);

}  // namespace ottla::wire
