#include "core/protocol/wire/messages/32_describe_configs.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DescribeConfigsRequest);
OTTLA_WIRE_MESSAGE(DescribeConfigsResponse);

}  // namespace ottla::wire
