#include "core/protocol/wire/messages/1005_describe_remote_logs.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DescribeRemoteLogsRequest);
OTTLA_WIRE_MESSAGE(DescribeRemoteLogsResponse);

}  // namespace ottla::wire
