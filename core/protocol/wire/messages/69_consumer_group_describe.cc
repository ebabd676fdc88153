#include "core/protocol/wire/messages/69_consumer_group_describe.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ConsumerGroupDescribeRequest);
OTTLA_WIRE_MESSAGE(ConsumerGroupDescribeResponse);

}  // namespace ottla::wire
