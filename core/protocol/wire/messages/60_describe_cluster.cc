#include "core/protocol/wire/messages/60_describe_cluster.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DescribeClusterRequest);
OTTLA_WIRE_MESSAGE(DescribeClusterResponse);

}  // namespace ottla::wire
