#include "core/protocol/wire/messages/15_describe_groups.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DescribeGroupsRequest);
OTTLA_WIRE_MESSAGE(DescribeGroupsResponse);

}  // namespace ottla::wire
