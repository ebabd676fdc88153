#include "core/protocol/wire/messages/61_describe_producers.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DescribeProducersRequest);
OTTLA_WIRE_MESSAGE(DescribeProducersResponse);

}  // namespace ottla::wire
