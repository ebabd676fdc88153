#include "core/protocol/wire/messages/35_describe_log_dirs.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DescribeLogDirsRequest);
OTTLA_WIRE_MESSAGE(DescribeLogDirsResponse);

}  // namespace ottla::wire
